// Browses the objects at S3 by folder. Each page costs a list request, so nothing here is refreshed by the timer.

import { Failure, get } from "./api.js";
import { byId, el, fill, offerMore, row, say } from "./dom.js";
import { bytes, count, time } from "./format.js";
import { showWarnings } from "./notices.js";
import { folderLink, objectLink } from "./route.js";

/**
 * A folder on the screen, with the pages that have been requested so far.
 * @typedef {{bucket: string, prefix: string, pages: Folder[], began: Date, isLoading: boolean}} Listing
 */

/** @type {Listing | null} null while the buckets are shown */
let listing = null;
/** @type {string[]} */
let buckets = [];
/** @type {(bucket: string, scope: {key: string} | {prefix: string}) => HTMLElement} */
let purgeButton;

const more = /** @type {HTMLButtonElement} */ (byId("folder-more"));

/**
 * parent returns the folder of a name, up to and including its last slash.
 * @param {string} name
 */
export const parent = (name) => name.slice(0, name.lastIndexOf("/") + 1);

/** @type {(bucket: string, prefix: string) => boolean} */
export const isShown = (bucket, prefix) => listing?.bucket === bucket && listing.prefix === prefix;

/**
 * open shows the first page of the names with a prefix, or the buckets if bucket is "".
 * @param {string} bucket
 * @param {string} prefix
 * @param {Promise<unknown>} [after] delays the request
 */
export async function open(bucket, prefix, after) {
  listing = bucket ? { bucket, prefix, pages: [], began: new Date(), isLoading: false } : null;
  byId("folder-path").replaceChildren(...path(bucket, prefix));
  showWarnings(byId("folder-warnings"));
  say(byId("folder-count"), "");
  more.hidden = true;
  showBuckets();
  if (listing) {
    fill(byId("folder-rows"), [], "Asking S3…");
    await load(listing, 0, after);
  }
}

/**
 * reload requests the pages on the screen again, because what is cached may have changed.
 * @param {Promise<unknown>} [after] delays the request
 */
export async function reload(after) {
  if (!listing) {
    return;
  }
  const shown = listing.pages.length;
  listing = { ...listing, pages: [], began: new Date() };
  await load(listing, shown, after);
}

/**
 * offer sets the configured buckets. "*" among them stands for all others.
 * @param {string[]} names
 */
export function offer(names) {
  buckets = names;
  showBuckets();
}

function showBuckets() {
  if (!listing) {
    say(byId("folder-count"), buckets.includes("*") ? "To open another bucket, enter its name above and choose Browse." : "");
    fill(byId("folder-rows"), buckets.filter((name) => name !== "*").map((name) =>
      row(el("a", { class: "name folder", href: folderLink(name, "") }, name), [""], [""], "")), "No buckets.");
  }
}

/**
 * path returns links to the folders above a prefix, and to the prefix.
 * @param {string} bucket
 * @param {string} prefix
 */
function path(bucket, prefix) {
  const links = [el("a", { href: "#objects" }, "Buckets")];
  let upTo = "";
  for (const part of bucket ? ["", ...(prefix.match(/[^/]*\/|[^/]+/g) ?? [])] : []) {
    upTo += part;
    links.push(el("a", { class: "name", href: folderLink(bucket, upTo) }, part || bucket));
  }
  links.at(-1)?.setAttribute("aria-current", "location");
  return links;
}

/**
 * load adds the next page to a listing.
 * @param {Listing} to
 * @param {number} [leastPages] further pages are added until the listing has so many
 * @param {Promise<unknown>} [after] delays the request
 */
async function load(to, leastPages = 0, after = undefined) {
  to.isLoading = true;
  await after;
  const query = { bucket: to.bucket, prefix: to.prefix, page: to.pages.at(-1)?.next ?? "", cached: true };
  /** @type {Folder | Failure} */
  const page = await get("admin/objects", query).catch((failure) => failure);
  if (to !== listing) {
    return; // the reader has opened another folder
  }
  to.isLoading = false;
  if (page instanceof Failure) {
    const hint = page.status === 403 ? " If it may list a longer prefix, enter it above and choose Browse." : "";
    showWarnings(byId("folder-warnings"), [`${page.message.replace(/\.$/, "")}.${hint}`]);
    fill(byId("folder-rows"), rowsOf(to), "Nothing can be shown.");
    say(byId("folder-count"), "");
    return;
  }
  to.pages.push(page);
  if (page.next && to.pages.length < leastPages) {
    await load(to, leastPages);
    return;
  }
  const silences = to.pages.flatMap((one) => one.objects).flatMap((o) => o.unknown ?? []);
  showWarnings(byId("folder-warnings"), silences.map((why) => `It is unknown whether some objects are cached: ${why}.`));
  fill(byId("folder-rows"), rowsOf(to), "Nothing is here.");
  say(byId("folder-count"), summary(to));
  offerMore(more, byId("folder-rows"), Boolean(page.next));
}

/**
 * summary says whether a listing has more names, how much of its objects is cached, and when that was so.
 * @param {Listing} folder
 */
function summary({ pages, began }) {
  const objects = pages.flatMap((page) => page.objects);
  const names = objects.length + pages.flatMap((page) => page.folders).length;
  const known = objects.filter((o) => o.cached_bytes !== undefined);
  const sum = (/** @type {"cached_bytes" | "size_bytes"} */ field) => bytes(known.reduce((all, o) => all + (o[field] ?? 0), 0));
  const without = known.length < objects.length ? ", without the unknown ones" : "";
  return [
    pages.at(-1)?.next && `The first ${count(names)} names.`,
    known.length > 0 && `Cached: ${sum("cached_bytes")} of ${sum("size_bytes")} in the objects shown${without}.`,
    `Listed on ${time(began)}.`,
  ].filter(Boolean).join(" ");
}

/**
 * cachedPart says how much of an object is cached, or "unknown" if the node has not said it.
 * @param {FolderObject} object
 */
function cachedPart({ cached, cached_bytes: part }) {
  if (cached) {
    return el("span", { class: "good" }, "all");
  }
  return part === 0 ? "none" : bytes(part);
}

/** @param {Listing} folder */
function rowsOf({ bucket, prefix, pages }) {
  // An object may have the name of its own folder.
  const short = (/** @type {string} */ name) => name.slice(parent(prefix).length) || name;
  return pages.flatMap((page) => [
    ...page.folders.map((name) =>
      row(el("a", { class: "name folder", href: folderLink(bucket, name) }, short(name)), [""], [""], purgeButton(bucket, { prefix: name }))),
    ...page.objects.map((o) =>
      row(el("a", { class: "name", href: objectLink(bucket, o.name) }, short(o.name)), [bytes(o.size_bytes)], [cachedPart(o)],
        purgeButton(bucket, { key: o.name }))),
  ]);
}

/**
 * init is called once.
 * @param {typeof purgeButton} button makes the purge button of an object or a folder
 */
export function init(button) {
  purgeButton = button;
  more.addEventListener("click", () => listing && !listing.isLoading && load(listing));
}
