import { byId, el, fill, row } from "./dom.js";
import { time } from "./format.js";

/** @param {Followed} b */
function stateOf(b) {
  if (!b.followed) {
    return `not followed: ${b.reason}`;
  }
  return b.sample_only ? "followed on the evidence of a sample alone: its notifications cannot be verified" : "followed";
}

/**
 * showFollowed shows whether each node follows each bucket with that profile, and hides the table if there is none.
 * @param {{name: string, status?: {health: {followed?: Followed[]}} | null}[]} nodes
 */
export function showFollowed(nodes) {
  const all = nodes.flatMap((n) => (n.status?.health.followed ?? []).map((b) => ({ node: n.name, ...b })));
  const rows = all.sort((a, b) => a.bucket.localeCompare(b.bucket)).map((b) => row(
    el("span", { class: "name" }, b.bucket),
    el("span", { class: "node" }, b.node),
    el("span", { class: b.followed ? "good" : "bad" }, stateOf(b)),
    time(b.since),
  ));
  byId("followed").hidden = rows.length === 0;
  fill(byId("followed-rows"), rows, "No bucket has the profile followed.");
}
