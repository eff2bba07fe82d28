// @ts-nocheck
import { answerNames, answers } from "./counts.js";
import { byId, el, figures, fill, heads, row, withCode } from "./dom.js";
import { count, decimal, milliseconds, share } from "./format.js";
import * as headline from "./headline.js";
import { latest, quantile, total } from "./traffic.js";
import { refreshDay, refreshHour } from "./trends.js";

// The time between refreshes of the saving and the charts, in milliseconds.
const historyInterval = 14000;
let historyShown = -Infinity;

// enter is called when the page is opened.
export function enter() {
  historyShown = -Infinity;
}

// refresh shows this month's saving, the state of the nodes, and the traffic. The second argument has
// the findings about the whole cluster.
export async function refresh(nodes, { warnings = [], refusing = [], expect = 0 }) {
  showState(nodes, [...warnings, ...refusing.map((r) => r.text)]);
  const now = latest();
  const all = total();
  showNow(all, now, nodes, expect);
  byId("sources-head").replaceChildren(...heads("Source", ["Since the start"], ["Share"], ["Last minute"], ["Share"]));
  const shown = answers.filter((name) => name !== "redis" || all.redis > 0);
  fill(byId("sources-rows"), shown.map((name) =>
    row(answerNames[name], [count(all[name])], [share(all[name], all.reads)], [now ? count(now[name]) : "–"], [now ? share(now[name], now.reads) : "–"])), "");
  if (performance.now() - historyShown >= historyInterval) {
    await Promise.all([headline.refresh(), refreshHour(), refreshDay()]);
    historyShown = performance.now();
  }
}

function showState(nodes, warnings) {
  const ofNodes = nodes.flatMap((n) => {
    const all = n.status ? [...n.status.health.reasons, ...(n.status.ready.ready ? [] : n.status.ready.reasons)] : [n.reason];
    return [...new Set(all)].map((reason) => el("li", null, el("strong", null, n.name), ": ", ...withCode(reason)));
  });
  showReasons([...ofNodes, ...warnings.map((text) => el("li", null, ...withCode(text)))]);
}

// showUnknownState replaces the state of the nodes while the page's own node does not answer.
export const showUnknownState = () =>
  showReasons([el("li", null, "The state of the nodes is unknown, because the node that serves this page does not report it.")]);

function showReasons(reasons) {
  const key = reasons.map((item) => item.textContent).join("\n");
  const box = byId("state");
  if (box.dataset.key === key) {
    return; // screen readers keep their place
  }
  box.dataset.key = key;
  box.classList.toggle("warning", reasons.length > 0);
  box.replaceChildren(reasons.length > 0
    ? el("div", null, el("strong", null, "Needs attention"), el("ul", null, ...reasons))
    : "All nodes are healthy.");
}

// showNow shows the figures of the last minute. Shares and latencies are those since the start if it had no reads.
function showNow(all, now, nodes, expected) {
  const traffic = now?.reads > 0 ? now : all;
  const recently = now ? `of the last ${Math.round(now.seconds)} s` : "measuring";
  const note = traffic === now ? recently : "since the nodes started";
  const rate = (name) => (now ? decimal(now[name] / now.seconds) : "…");
  const kind = (title, name) => [`${title} per second`, rate(name), `${count(all[name])} since the start`];
  const ready = nodes.filter((n) => n.status?.ready.ready).length;
  figures(byId("traffic-now"), [
    ["Hit ratio", share(traffic.hits, traffic.reads), note],
    ["Revalidated", share(traffic.confirmed, traffic.reads), "cached, but S3 was asked"],
    ["Latency, median", milliseconds(quantile(traffic, 0.5)), note],
    ["Latency, 99th percentile", milliseconds(quantile(traffic, 0.99)), note],
    ["Nodes ready", `${ready} of ${Math.max(nodes.length, expected)}`, "in the cluster"],
    ["Requests per second", rate("requests"), recently],
    kind("Listings", "lists"),
    kind("Writes", "writes"),
    kind("Errors", "errors"),
  ]);
}

export function init() {}
