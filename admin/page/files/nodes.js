// @ts-nocheck
import { get } from "./api.js";
import { byId, el, fill, heads, row, withCode } from "./dom.js";
import { showFeatures } from "./features.js";
import { showFollowed } from "./followed.js";
import { bytes, count, decimal, share, time } from "./format.js";
import { showReserves } from "./reserves.js";
import { ratesOf } from "./traffic.js";

const name = (text) => el("span", { class: "name" }, text);
const names = (list) => (list.length > 0 ? list.join(", ") : "none");

// refresh shows the members, the council and the state of S3.
export async function refresh(nodes, { stopped = [] }) {
  byId("nodes-head").replaceChildren(...heads("Node", "State", "Lease", ["Requests/s"], ["Sent/s"], ["Disk in use"], ["Memory in use"], "Zone", "Version"));
  fill(byId("nodes-rows"), [...nodes.flatMap(nodeRows), ...stopped.map(stoppedRow)], "There are no nodes.");
  showReserves(nodes);
  showFeatures(nodes);
  showFollowed(nodes);
  fill(byId("s3-rows"), bucketsOf(nodes).map((bucket) => row(name(bucket), stateOfS3(nodes, bucket))), "No buckets are configured.");
  const { council } = await get("admin/cluster");
  byId("council").replaceChildren(...[
    ["Leader", council.leader || "none, or not known to this node"],
    ["Voters", names(council.voters)],
    ["Members", names(council.members)],
    ["Log entries", `${count(council.applied)} of ${count(council.commit)} applied on this node`],
    ["Purges that wait for a quorum", count(council.waiting_purges)],
  ].flatMap(([term, value]) => [el("dt", null, term), el("dd", null, value)]));
}

function nodeRows(n) {
  const s = n.status;
  const degraded = s?.health.state === "degraded";
  const good = s && !degraded && n.state === "ready";
  const state = el("span", { class: good ? "good" : "bad" }, degraded ? `${n.state}, degraded` : n.state);
  const reasons = [n.unfit, n.reason, ...(s?.health.reasons ?? [])].filter(Boolean);
  const rows = [s
    ? row(el("span", { class: "node" }, n.name), state, s.lease.held ? "held" : el("span", { class: "bad" }, "not held"), ...load(n.name), [used(s.disk)], [used(s.hot)], n.zone || "–", n.version)
    : row(el("span", { class: "node" }, n.name), state, "unknown", ...Array(4).fill(["unknown"]), n.zone || "–", n.version || "–")];
  if (reasons.length > 0) {
    rows[0].classList.add("continued");
    rows.push(el("tr", null, el("td", { colspan: 9 }, el("ul", null, ...reasons.map((reason) => el("li", null, ...withCode(reason)))))));
  }
  return rows;
}

const stoppedRow = (n) =>
  row(el("span", { class: "node" }, n.name), `stopped on ${time(n.at)}`, "–", ...Array(4).fill(["–"]), n.zone || "–", "–");

// load returns the cells for a node's requests and throughput.
function load(node) {
  const rates = ratesOf(node);
  return rates ? [[decimal(rates.requests)], [bytes(rates.bytes)]] : [["…"], ["…"]];
}

const used = (store) => `${bytes(store.used_bytes)} of ${bytes(store.capacity_bytes)}, ${share(store.used_bytes, store.capacity_bytes)}`;

// bucketsOf returns the buckets that any node has.
export const bucketsOf = (nodes) => [...new Set(nodes.flatMap((n) => n.status?.s3.map((b) => b.bucket) ?? []))].sort();

// stateOfS3 says how a bucket's S3 has responded to the nodes in the last minute.
function stateOfS3(nodes, bucket) {
  const all = nodes.flatMap((n) => (n.status?.s3 ?? []).filter((b) => b.bucket === bucket).map((b) => ({ node: n.name, ...b })));
  const faults = all.map(faultOfS3).filter(Boolean);
  if (faults.length > 0) {
    return el("span", { class: "bad" }, faults.join("; "));
  }
  if (all.some((b) => b.state === "available")) {
    return el("span", { class: "good" }, "available");
  }
  const last = Math.max(...all.map((b) => Date.parse(b.last_response) || 0));
  return el("span", { class: "note" }, last > 0 ? `unknown: its last response was at ${time(last)}` : "unknown: no response so far");
}

function faultOfS3(b) {
  if (b.refused) {
    return `refuses the credentials of ${b.node}: ${b.refused}`;
  }
  if (b.fault) {
    return `${b.node} cannot read it: ${b.fault}`;
  }
  if (b.denies_reads) {
    return `has denied nearly all misses of ${b.node}`;
  }
  if (!b.healthy) {
    return `does not answer ${b.node}, which serves only cached objects`;
  }
  return b.state === "failing" ? `the last request of ${b.node} has failed` : "";
}

export function init() {}
