// The history of purges.

import { get } from "./api.js";
import { byId, el, fill, keyed, offerMore, row } from "./dom.js";
import { count, time } from "./format.js";
import { showWarnings } from "./notices.js";
import { objectLink } from "./route.js";

const kinds = { key: "Object", prefix: "Prefix", tag: "Tag", bucket: "Bucket", all: "Everything" };
const limits = [20, 100, 500];
let limit = limits[0];
/** @type {(purge: PastPurge) => void} */
let onProgress;

/** refresh requests and shows the history. */
export async function refresh() {
  /** @type {PurgeHistory} */
  const history = await get("admin/cache/purges", { limit });
  showWarnings(byId("purges-warnings"), history.missing.map((n) => `The latest purges through ${n.node} may be missing: ${n.reason}.`));
  offerMore(byId("purges-more"), byId("purges-rows"), history.more);
  fill(byId("purges-rows"), history.purges.map((purge) => keyed(purge.id, row(
    el("span", null, ...what(purge)),
    time(purge.time),
    sender(purge),
    purge.node,
    purge.hidden ? "" : el("button", { type: "button", class: "small", onclick: () => onProgress(purge) }, "Progress"),
  ))), "No purges yet.");
}

/** @param {PastPurge} purge */
function sender({ token, operator }) {
  if (token) {
    return el("span", null, "token ", el("span", { class: "name" }, token));
  }
  return operator === null ? "admin token" : el("span", { class: "name" }, operator || "an operator");
}

/**
 * what names the objects of a purge.
 * @param {PastPurge} purge
 * @returns {(string | HTMLElement)[]}
 */
export function what({ kind, bucket = "", names, count: all, soft, hidden, left_out: leftOut, warnings }) {
  /** @param {string} name */
  const named = (name) => el(kind === "key" ? "a" : "span", { class: "name", href: kind === "key" && objectLink(bucket, name) },
    kind === "tag" ? name : `${bucket}/${name}`);
  const parts = [`${kinds[kind]}${all > 1 ? "s" : ""} `, ...names.flatMap((name, i) => [i > 0 ? ", " : "", named(name)])];
  if (!hidden && all > names.length) {
    parts.push(` and ${count(all - names.length)} more`);
  }
  if (hidden || kind === "tag" || kind === "bucket") {
    parts.push(kind === "bucket" ? "" : " in ", el("span", { class: "name" }, bucket));
  }
  const reservation = leftOut ? `except in ${leftOut.join(", ")}` : warnings && "with a warning";
  const notes = [soft && "marked as stale", reservation, hidden && "your token may not see the keys"].filter(Boolean);
  return notes.length > 0 ? [...parts, el("span", { class: "note" }, ` (${notes.join("; ")})`)] : parts;
}

/**
 * init is called once.
 * @param {Show} show
 * @param {(purge: PastPurge) => void} showProgress
 */
export function init(show, showProgress) {
  onProgress = showProgress;
  byId("purges-more").addEventListener("click", () => {
    limit = limits.find((larger) => larger > limit) ?? limit;
    show(refresh);
  });
}
