// @ts-nocheck
import { byId, el, figures, fill, heads, row } from "./dom.js";
import { count, decimal, milliseconds, share } from "./format.js";
import * as headline from "./headline.js";
import { latest, quantile, sources, total } from "./traffic.js";
import { refreshDay, refreshHour, sourceNames } from "./trends.js";

// The time between refreshes of the saving and the charts, in milliseconds.
const historyInterval = 14000;
let historyShown = -Infinity;

// enter is called when the page is opened.
export function enter() {
  historyShown = -Infinity;
}

// refresh shows this month's saving, the state of the nodes, and the traffic.
export async function refresh(nodes) {
  showState(nodes);
  const now = latest();
  const all = total();
  showNow(now?.reads > 0 ? now : all, now, nodes);
  byId("sources-head").replaceChildren(...heads("Source", ["Since the start"], ["Share"], ["Last minute"], ["Share"]));
  const shown = sources.filter((name) => name !== "redis" || all.redis > 0);
  fill(byId("sources-rows"), shown.map((name) =>
    row(sourceNames[name], [count(all[name])], [share(all[name], all.reads)], [now ? count(now[name]) : "–"], [now ? share(now[name], now.reads) : "–"])), "");
  if (performance.now() - historyShown >= historyInterval) {
    await Promise.all([headline.refresh(), refreshHour(), refreshDay()]);
    historyShown = performance.now();
  }
}

function showState(nodes) {
  const reasons = nodes.flatMap((n) => {
    const all = n.status ? [...n.status.health.reasons, ...(n.status.ready.ready ? [] : n.status.ready.reasons)] : [n.reason];
    return [...new Set(all)].map((reason) => el("li", null, el("strong", null, n.name), `: ${reason}`));
  });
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

function showNow(traffic, now, nodes) {
  const note = traffic === now ? `of the last ${Math.round(now.seconds)} s` : "since the nodes started";
  const ready = nodes.filter((n) => n.status?.ready.ready).length;
  figures(byId("traffic-now"), [
    ["Hit ratio", share(traffic.reads - traffic.origin, traffic.reads), note],
    ["Requests per second", now ? decimal((now.reads + now.other) / now.seconds) : "…", now ? `of the last ${Math.round(now.seconds)} s` : "measuring"],
    ["Latency, median", milliseconds(quantile(traffic, 0.5)), note],
    ["Latency, 99th percentile", milliseconds(quantile(traffic, 0.99)), note],
    ["Nodes ready", `${ready} of ${nodes.length}`, "in the cluster"],
  ]);
}

export function init() {}
