// @ts-nocheck
import { get } from "./api.js";
import { showCauses } from "./causes.js";
import { Chart } from "./chart.js";
import { clientColumns, clientRow } from "./clients.js";
import { byId, el, figures, fill, heads, row, say } from "./dom.js";
import { exportSavings } from "./export.js";
import { bytes, count, decimal, money, share, time } from "./format.js";
import { showCaveats } from "./notices.js";
import { covered, period } from "./period.js";
import { dated } from "./updated.js";

const form = byId("savings-form");
let currency = "";
let chart;
// The answers on the screen, for the table and for the chart.
let shown = null;

// enter selects the time, the grouping and the order that the address names.
export function enter(params) {
  for (const select of form.querySelectorAll("select")) {
    select.selectedIndex = Math.max(0, Array.from(select.options).findIndex((option) => option.value === params.get(select.name)));
  }
  setWaiting(true);
}

// setWaiting hides the figures and the exports while they are not those of the selection.
function setWaiting(isWaiting) {
  byId("savings").classList.toggle("waiting", isWaiting);
  say(byId("savings-waiting"), isWaiting ? "Waiting for the figures of this selection…" : "");
}

// refresh shows the savings of the selected time.
export async function refresh() {
  const choice = form.elements.period.value;
  const by = form.elements.by.value;
  const isDay = choice === "1";
  const [sums, times, forecast, why] = await Promise.all([
    get("admin/savings", { by, ...period(choice), with_csv: true }),
    get("admin/savings", { by: isDay ? "hour" : "day", ...period(choice), with_csv: true }),
    get("admin/savings/what-if").catch(missing),
    get("admin/savings/why", period(choice)).catch(missing),
  ]);
  if (choice !== form.elements.period.value || by !== form.elements.by.value) {
    return; // the refresh for the new choice is under way
  }
  shown = { sums, times };
  currency = sums.currency;
  setWaiting(false);
  say(byId("savings-period"), covered(sums));
  showCaveats(byId("savings-synthetic"), byId("savings-warnings"), sums, sums.synthetic ? [] : forecast?.warnings);
  say(byId("export-sums"), `Export by ${by} (CSV)`);
  say(byId("export-times"), `Export by ${times.by} (CSV)`);
  showTotal(sums.total.cost);
  byId("savings-assumptions").replaceChildren(...(sums.assumptions ?? []).map((text) => el("li", null, text)));
  showTimes(times, isDay);
  showSums(sums);
  showCauses(why);
  showForecast(sums.synthetic ? null : forecast, sums.synthetic);
}

function showSums({ by, rows }) {
  const isByClient = by === "client";
  byId("savings-apportioned").hidden = !isByClient;
  byId("savings-confirmed").hidden = isByClient;
  const columns = isByClient
    ? clientColumns
    : [by === "bucket" ? "Bucket" : "Prefix", ["Reads"], ["Hits"], ["Revalidated"], ["Sent"], ["From S3"], ["S3 alone"], ["Paid"], ["Saved"]];
  byId("savings-head").replaceChildren(...heads(...columns));
  const order = form.elements.sort.value;
  const amount = (r) => (order === "reads" ? readsOf(r) : r.cost[order]);
  const sorted = rows.toSorted((a, b) => amount(b) - amount(a));
  fill(byId("savings-rows"), sorted.map((r) => (isByClient ? clientRow(r, currency) : savingsRow(r))), "Nothing was read in this time.");
}

// missing turns a 404 into null: an older node has no predictions or causes.
function missing(failure) {
  if (failure.status === 404) {
    return null;
  }
  throw failure;
}

// showForecast shows what the same reads would have cost with disks of other sizes, and with each cluster.spread.
function showForecast(v, isSynthetic) {
  const isKnown = v?.reads > 0;
  byId("whatif").hidden = !isKnown;
  byId("spreads").hidden = !isKnown || v.spreads.length === 0;
  say(byId("whatif-note"), isKnown
    ? `Predicted from ${count(v.reads)} reads since ${time(v.from)}.${v.missing.length > 0 ? ` Without ${v.missing.map((m) => m.node).join(", ")}.` : ""}`
    : isSynthetic ? "Synthetic savings allow no prediction." : "Not known yet: the nodes have to see some reads first.");
  if (!isKnown) {
    return;
  }
  const nodesHavePrice = v.capacities.some((c) => c.saved_after_nodes_per_month < c.saved_per_month);
  const ifPriced = (cell) => (nodesHavePrice ? [cell] : []);
  const savedHeads = [["Saved per month"], ...ifPriced(["After nodes"])];
  const saved = (c) => [[money(c.saved_per_month, v.currency)], ...ifPriced([money(c.saved_after_nodes_per_month, v.currency)])];
  byId("whatif-head").replaceChildren(...heads("Disks", ["Size"], ["Hit ratio"], ["GETs from S3"], ...savedHeads));
  fill(byId("whatif-rows"), v.capacities.map((c) => row(c.factor === 1 ? el("strong", null, "as today") : `${decimal(c.factor)} × today's`,
    [bytes(c.disk_bytes)], [share(c.hit_ratio - (c.confirmed_ratio ?? 0), 1)], [count(c.s3_gets)], ...saved(c))), "");
  byId("spreads-head").replaceChildren(...heads("Value", ["GETs from S3"], ["Between zones"], ...savedHeads));
  fill(byId("spreads-rows"), v.spreads.map((s) => row(s.today ? el("strong", null, `${s.spread}, as today`) : s.spread,
    [count(s.s3_gets)], [bytes(s.zone_bytes)], ...saved(s))), "");
}

function showTotal(cost) {
  const ofAlone = (amount) => (cost.s3_alone > 0 ? `${share(amount, cost.s3_alone)} of S3 alone` : "");
  const all = [
    ["S3 alone would have cost", money(cost.s3_alone, currency)],
    ["Paid for S3 and transfer", money(cost.paid, currency)],
    [cost.nodes > 0 ? "Saved before nodes" : "Saved", money(cost.saved, currency), ofAlone(cost.saved)],
  ];
  if (cost.nodes > 0) {
    all.push(["Cost of the nodes", money(cost.nodes, currency)], ["Saved after nodes", money(cost.saved_after_nodes, currency), ofAlone(cost.saved_after_nodes)]);
  }
  figures(byId("savings-total"), all);
}

function showTimes(sums, hours) {
  chart ??= new Chart(byId("savings-chart"), { series: ["S3 alone", "Paid"], format: (value) => money(value, currency) });
  // An unfinished day would look like a fall in cost.
  const isOver = (r) => Date.parse(r.time) + (hours ? 1 : 24) * 3600_000 <= Date.parse(sums.to);
  const rows = sums.rows.some(isOver) ? sums.rows.filter(isOver) : sums.rows;
  const unit = hours ? "hour" : "day";
  chart.show({
    caption: `Cost per ${unit}${rows.length < sums.rows.length ? `, without the current ${unit}` : ""}`,
    utc: !hours,
    from: Math.min(Date.parse(sums.from), Date.parse(rows[0]?.time ?? sums.from)) / 1000,
    to: Date.parse(sums.to) / 1000,
    times: rows.map((r) => Date.parse(r.time) / 1000),
    values: [rows.map((r) => r.cost.s3_alone), rows.map((r) => r.cost.paid)],
    summary: `Cost over time. In total, S3 alone ${money(sums.total.cost.s3_alone, currency)}, paid ${money(sums.total.cost.paid, currency)}.`,
  });
}

const readsOf = ({ requests }) => requests.hot + requests.disk + requests.peer + (requests.redis ?? 0) + requests.origin;

function savingsRow(r) {
  const reads = readsOf(r);
  const sent = Object.values(r.bytes).reduce((sum, n) => sum + n, 0);
  const confirmed = r.confirmed ?? 0;
  return row(placeOf(r), [count(reads)], [share(reads - r.requests.origin - confirmed, reads)], [share(confirmed, reads)],
    [bytes(sent)], [bytes(r.s3.bytes)],
    [money(r.cost.s3_alone, currency)], [money(r.cost.paid, currency)], [money(r.cost.saved, currency)]);
}

// placeOf names the bucket or prefix of a row.
function placeOf(r) {
  if (form.elements.by.value === "bucket") {
    return el("span", { class: "name" }, r.bucket);
  }
  const note = r.rest ? "all others" : "objects at the top";
  return el("span", null, el("span", { class: "name" }, `${r.bucket}/${r.prefix ?? ""}`), r.prefix ? null : el("span", { class: "note" }, ` ${note}`));
}

// init is called once. show reports errors of a refresh.
export function init(show) {
  form.addEventListener("change", (event) => {
    history.replaceState(null, "", `#savings?${new URLSearchParams(new FormData(form))}`);
    if (event.target.name !== "sort") {
      setWaiting(true);
      show(() => dated("savings", refresh));
    } else if (shown) {
      showSums(shown.sums);
    }
  });
  byId("export-sums").addEventListener("click", () => show(() => exportSavings(shown.sums)));
  byId("export-times").addEventListener("click", () => show(() => exportSavings(shown.times)));
  form.addEventListener("submit", (event) => event.preventDefault());
}
