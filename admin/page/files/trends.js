// The overview's charts. The last hour comes from the nodes' memory, and the last day from the savings ledger.

import { get } from "./api.js";
import { Chart } from "./chart.js";
import { answerNames, answers, split } from "./counts.js";
import { byId } from "./dom.js";
import { decimal, milliseconds, money, share } from "./format.js";
import { missing, showWarnings } from "./notices.js";
import { period } from "./period.js";

const hour = 3600;
let currency = "";

/** @param {number} value */
const percent = (value) => share(value, 1);
/** @param {Sources} counts */
const reads = (counts) => split({ ...counts, other: 0 }).reads;
/** @type {(part: number, all: number) => number | null} */
const partOf = (part, all) => (all > 0 ? part / all : null);
/** @param {string} time */
const secondsOf = (time) => Date.parse(time) / 1000;

const charts = {
  sources: new Chart(byId("sources-chart"), { series: [], format: percent }),
  requests: new Chart(byId("requests-chart"), { series: ["All", "Listings", "Writes", "Errors"], format: decimal }),
  latency: new Chart(byId("latency-chart"), { series: ["Median", "99th percentile"], format: milliseconds }),
  cost: new Chart(byId("day-cost-chart"), { series: ["S3 alone", "With Rookery"], format: (/** @type {number} */ value) => money(value, currency) }),
  reads: new Chart(byId("day-reads-chart"), { series: ["All", "From S3"], format: decimal }),
  hits: new Chart(byId("day-hits-chart"), { series: ["Requests saved", "Served from the cache"], format: percent }),
};

/**
 * plotter returns a function that draws a chart of rows, with a line for each of its further arguments.
 * A step without a row is a gap in the lines.
 * @template {{at: number}} Row
 * @param {Row[]} rows the oldest first; at is in seconds since 1970
 * @param {{step: number, shortest: number, name: string}} axis the seconds between rows, the least time to show, and a name for the time
 * @returns {(chart: Chart, caption: string, ...lines: ((row: Row) => number | null)[]) => void}
 */
function plotter(rows, { step, shortest, name }) {
  const byTime = new Map(rows.map((row) => [row.at, row]));
  const to = rows.at(-1)?.at ?? Date.now() / 1000;
  const first = rows[0]?.at ?? to;
  const times = Array.from({ length: (to - first) / step + 1 }, (_, i) => first + i * step);
  return (chart, caption, ...lines) => chart.show({
    caption, times, to, from: Math.min(first, to - shortest), summary: `${caption} in the ${name}. The legend has the latest values.`,
    values: lines.map((line) => times.map((at) => {
      const row = byTime.get(at);
      return row ? line(row) : null;
    })),
  });
}

/**
 * settled leaves out the last row if it has only just begun, because its rates would jump.
 * @template {{seconds: number}} Row
 * @param {Row[]} rows
 * @param {number} least seconds
 */
const settled = (rows, least) => rows.filter((row, i) => row.seconds > 0 && (i === 0 || i < rows.length - 1 || row.seconds >= least));

/** refreshHour requests and draws the last hour. */
export async function refreshHour() {
  /** @type {TrafficHistory} */
  const traffic = await get("admin/traffic");
  showWarnings(byId("hour-warnings"), missing("answers", traffic.missing));
  const steps = settled(traffic.steps.map((step) => ({ ...step, ...split(step), at: secondsOf(step.time) })), 5);
  const plot = plotter(steps, { step: traffic.step_seconds, shortest: 120, name: "last hour" });
  plot(charts.requests, "Requests per second",
    (s) => s.requests / s.seconds, (s) => s.lists / s.seconds, (s) => s.writes / s.seconds, (s) => s.errors / s.seconds);
  const shown = answers.filter((name) => name !== "redis" || steps.some((s) => s.redis));
  charts.sources.rename(shown.map((name) => answerNames[name]));
  plot(charts.sources, "Reads by source", ...shown.map((name) => (/** @type {typeof steps[number]} */ s) => partOf(s[name], s.reads)));
  plot(charts.latency, "Latency", (s) => s.median_seconds, (s) => s.p99_seconds);
}

/** refreshDay requests and draws the last day. The current hour's cost is scaled to a whole hour. */
export async function refreshDay() {
  /** @type {Savings} */
  const savings = await get("admin/savings", { by: "hour", ...period("1") });
  currency = savings.currency;
  byId("day-synthetic").hidden = !savings.synthetic;
  const hours = savings.rows.map((row) => {
    const at = secondsOf(row.time ?? "");
    return { ...row, at, seconds: Math.min(hour, secondsOf(savings.to) - at) };
  });
  const plot = plotter(settled(hours, 120), { step: hour, shortest: 24 * hour, name: "last 24 hours" });
  plot(charts.cost, "Cost per hour", (h) => h.cost.s3_alone * hour / h.seconds, (h) => (h.cost.paid + h.cost.nodes) * hour / h.seconds);
  plot(charts.reads, "Reads per second", (h) => reads(h.requests) / h.seconds, (h) => h.requests.origin / h.seconds);
  plot(charts.hits, "Share of reads", requestsSaved, (h) => partOf(reads(h.requests) - h.requests.origin, reads(h.requests)));
}

/**
 * requestsSaved compares the GETs and HEADs that S3 got with the clients' reads, so a hit that S3 confirmed saves none.
 * @param {SavingsRow} row
 */
function requestsSaved(row) {
  const all = reads(row.requests) + row.not_found;
  return partOf(Math.max(0, all - row.s3.gets - row.s3.heads), all);
}
