// The causes of the requests to S3, the transfers, and the advice, on the page of the savings.

import { byId, el, fill, heads, row, say, withCode } from "./dom.js";
import { bytes, count, money } from "./format.js";

/**
 * showCauses shows an answer, or says that the node is too old to have one.
 * @param {Why | null} why
 */
export function showCauses(why) {
  byId("causes").hidden = !why;
  byId("advice").replaceChildren(...(why?.advice ?? []).map((piece) =>
    el("li", null, el("p", null, ...withCode(piece.text)), el("p", { class: "hint" }, "What it gives up: ", ...withCode(piece.gives_up)))));
  say(byId("advice-note"), noteOf(why));
  const transfers = why?.transfers ?? [];
  byId("remedies").replaceChildren(...[...new Set(transfers.map((t) => t.remedy))].map((remedy) => el("li", null, ...withCode(remedy))));
  if (!why) {
    return;
  }
  byId("causes-head").replaceChildren(...heads("Cause", "Bucket", ["Requests"], ["From S3"], ["Paid"]));
  const bucketName = (/** @type {string} */ bucket) => el("span", { class: "name" }, bucket || "other buckets");
  const rows = [
    ...why.buckets.flatMap(({ bucket, causes }) => causes.map((c) => ({
      ...c, shown: row(c.title, bucketName(bucket), [count(c.requests)], [bytes(c.bytes)],
        [c.cause === "write" ? "as without a cache" : money(c.cost, why.currency)]),
    }))),
    ...transfers.map((t) => ({
      cost: t.cost, requests: 0, shown: row(`${bytes(t.bytes)} ${t.title}`, bucketName(t.bucket), ["–"], ["–"], [money(t.cost, why.currency)]),
    })),
  ];
  rows.sort((a, b) => b.cost - a.cost || b.requests - a.requests);
  fill(byId("causes-rows"), rows.map((r) => r.shown), "S3 got no request in this time.");
}

/** @param {Why | null} why */
function noteOf(why) {
  if (!why) {
    return "This node's release does not count causes.";
  }
  const isEmpty = why.advice.length + why.too_few.length === 0;
  return isEmpty ? "There is no advice. By these counts, no setting would save a twentieth of what a bucket costs at S3." : why.too_few.join(" ");
}
