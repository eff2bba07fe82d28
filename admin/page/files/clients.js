// The table of savings by client.

import { el, row } from "./dom.js";
import { bytes, count, money } from "./format.js";

export const clientColumns = ["Client", ["Requests"], ["Misses"], ["Sent"], ["Requests to S3"], ["S3 alone"], ["Paid"], ["Saved"]];

const kinds = { anonymous: "Anonymous clients", nodes: "The nodes' own work", others: "All other clients", unknown: "Unknown clients" };

/** @type {(counts: Sources) => number} */
const sum = (counts) => Object.values(counts).reduce((all, n) => all + n, 0);

/**
 * clientRow returns the row of a client, or of a group without names.
 * @param {ClientSavings} r
 * @param {string} currency
 */
export function clientRow(r, currency) {
  const payer = r.kind === "client"
    ? el("div", null, el("span", { class: "name" }, r.client), r.issuer ? el("div", { class: "name note" }, r.issuer) : null)
    : el("em", null, kinds[r.kind]);
  return row(payer, [count(sum(r.requests))], [count(r.requests.origin + r.confirmed)], [bytes(sum(r.bytes))],
    [count(r.s3.gets + r.s3.heads + r.s3.lists)], ...[r.cost.s3_alone, r.cost.paid, r.cost.saved].map((amount) => [money(amount, currency)]));
}
