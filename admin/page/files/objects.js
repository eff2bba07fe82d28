// @ts-nocheck
import { Failure, get } from "./api.js";
import { chooseBucket } from "./buckets.js";
import { byId, el, fill, heads, row, say, withCode } from "./dom.js";
import * as folders from "./folders.js";
import { bytes, count, decimal, duration, time } from "./format.js";
import { ownBuckets } from "./holder.js";
import { bucketsOf } from "./nodes.js";
import { showWarnings } from "./notices.js";
import { confirmed, Progress } from "./purging.js";
import { folderLink, go, objectLink } from "./route.js";

const lookup = byId("lookup");
const filter = byId("hottest-form");
let show;
let selected = null; // the object whose copies are shown
let purgedBy = null; // the button of the purge whose progress is shown

// refresh shows the buckets, and what clients read most.
export async function refresh(nodes) {
  folders.offer(ownBuckets(bucketsOf(nodes)));
  await showHottest();
}

async function showHottest() {
  const bucket = filter.elements.bucket.value;
  const hot = await get("admin/cache/hottest", bucket ? { bucket } : undefined);
  const notes = hot.missing.map((m) => `The reads of ${m.node} are missing: ${m.reason}.`);
  if (hot.hidden.length > 0) {
    notes.push(`Your token may not list ${hot.hidden.join(", ")}, so their names are hidden.`);
  }
  say(byId("hottest-notice"), notes.join(" "));
  fill(byId("hottest-keys"), hot.keys.map((entry) =>
    row(el("a", { class: "name", href: objectLink(entry.bucket, entry.name) }, `${entry.bucket}/${entry.name}`),
      [decimal(entry.reads_per_minute)], purgeButton(entry.bucket, { key: entry.name }))), "No reads yet.");
  fill(byId("hottest-prefixes"), hot.prefixes.map((entry) =>
    row(el("span", null, el("a", { class: "name", href: folderLink(entry.bucket, entry.name) }, `${entry.bucket}/${entry.name}`),
      entry.name ? null : el("span", { class: "note" }, " objects at the top")),
      [decimal(entry.reads_per_minute)])), "No reads yet.");
}

// enter shows the object or the folder that the address names.
export function enter(params) {
  const bucket = params.get("bucket") ?? "";
  const name = params.get("name");
  const prefix = name ? folders.parent(name) : params.get("prefix") ?? "";
  if (bucket) {
    chooseBucket(lookup.elements.bucket, bucket);
  }
  lookup.elements.name.value = name ?? prefix;
  progress.stop();
  byId("objects-purge").hidden = true;
  selected = name ? { bucket, name } : null;
  byId("found").hidden = !selected;
  if (selected) {
    say(byId("found-name"), `${bucket}/${name}`);
    say(byId("found-text"), "Asking the nodes…");
    say(byId("found-time"), "");
    byId("found-reasons").replaceChildren();
    byId("found-details").replaceChildren();
    byId("found-actions").replaceChildren(el("a", { href: objectLink(bucket, name) }, "Link to this object"), purgeButton(bucket, { key: name }));
    showObject();
  }
  if (selected && folders.isShown(bucket, prefix)) {
    folders.reload(); // the pages that were added stay, and the object's row agrees with its card
  } else {
    folders.open(bucket, prefix);
  }
}

// showObject shows the copies of the selected object, and then why its reads cost requests, for which S3 may be asked.
async function showObject() {
  const object = selected;
  const request = (path) => get(path, { key: `${object.bucket}:${object.name}` }).catch((failure) => failure);
  const v = await request("admin/cache/copies");
  if (object !== selected) {
    return;
  }
  if (v instanceof Failure) {
    say(byId("found-text"), v.message);
    return;
  }
  say(byId("found-time"), `Looked up on ${time(new Date())}.`);
  const held = v.copies.filter((c) => c.held);
  const best = held.find((c) => c.node === v.owner) ?? held[0];
  byId("found-details").replaceChildren(facts(v, best?.held, {}), copiesTable(v));
  const why = await request("admin/cache/explain");
  if (object !== selected) {
    return;
  }
  const reasons = why instanceof Failure ? [{ effect: "unknown", text: why.message }] : why.reasons;
  say(byId("found-text"), explain(v, best, reasons));
  byId("found-reasons").replaceChildren(...reasons.map((reason) => el("li", null, ...withCode(reason.text))));
  byId("found-details").firstChild.replaceWith(facts(v, best?.held, why.headers ?? {}));
}

const progress = new Progress((text, state) => {
  say(byId("objects-purge-text"), text);
  showWarnings(byId("objects-purge-warnings"), state?.warnings);
});

// purgeButton returns a button that purges an object or a prefix, after a confirmation.
function purgeButton(bucket, scope) {
  const body = { bucket, ...scope };
  const name = `${bucket}/${scope.key ?? scope.prefix}`;
  const onclick = async (event) => {
    if (await confirmed(body)) {
      byId("objects-purge").hidden = false;
      say(byId("objects-purge-name"), name);
      purgedBy = event.target;
      show(() => progress.send(body).then(() => Promise.all([selected && showObject(), folders.reload()])));
    }
  };
  return el("button", { type: "button", class: "small", "data-needs": "purge", "aria-label": `Purge ${name}`, onclick }, "Purge…");
}

// explain says what the next read of the object does. The reasons are shown below it.
function explain(v, best, reasons) {
  const has = (effect) => reasons.some((reason) => reason.effect === effect);
  const silent = v.copies.filter((c) => c.reason).map((c) => c.node);
  if (!best) {
    return silent.length > 0
      ? `No node that answered has this object. ${silent.join(", ")} did not answer.`
      : `No node has this object${has("not_stored") ? ", and each read is a miss" : has("not_read") ? ", so the next read is a miss" : ""}.`;
  }
  if (has("not_stored")) {
    return "A node still has an earlier copy, but each read is a miss.";
  }
  const { ttl_seconds: left, chunks, hot } = best.held;
  if (best.node !== v.owner) {
    return `The owner, ${v.owner || "which is unknown"}, has no copy: it reads the object from S3, or from a node that owned it before.`;
  }
  if (left < 0) {
    return `The object has been stale for ${duration(left)}. The next read asks S3 whether it has changed.`;
  }
  const cached = cachedChunks(v.copies, best);
  if (!hot && cached < chunks.examined) {
    return `Fresh for another ${duration(left)}, but only ${count(cached)} of ${count(chunks.examined)} chunks are known to be cached. Reads of the others are misses.`;
  }
  return `${has("confirmed") ? "Reads come from the cache, but can cost a request to S3" : "Reads are hits"}. The object is fresh for another ${duration(left)}.`;
}

// cachedChunks counts the chunks that are on any disk. Those of a large object have several owners.
function cachedChunks(copies, best) {
  const ranges = copies.some((c) => c.chunks) ? copies.flatMap((c) => c.chunks?.ranges ?? []) : best.held.chunks.ranges;
  let sum = 0;
  let next = 0; // the first chunk that is not counted yet
  for (const [first, last] of ranges.toSorted((a, b) => a[0] - b[0])) {
    sum += Math.max(0, last + 1 - Math.max(first, next));
    next = Math.max(next, last + 1);
  }
  return sum;
}

// facts lists what is known of the object. headers are those of S3 that decide about caching.
function facts(v, held, headers) {
  const all = [["Owner", v.owner || "none: no node is ready"]];
  if (held) {
    all.push(["Size", bytes(held.size_bytes)], ["Type", held.headers["Content-Type"]?.join(", ") ?? "unknown"], ["ETag", held.etag || "none"],
      ["Last modified", time(held.last_modified)], ["Confirmed by S3", time(held.validated)]);
  }
  all.push(...Object.entries(headers).map(([name, values]) => [name, values.join(", ")]));
  return el("dl", { class: "facts" }, ...all.flatMap(([term, value]) => [el("dt", null, term), el("dd", null, value)]));
}

function copiesTable(v) {
  const rows = v.copies.map((c) => {
    const chunks = c.chunks ?? c.held?.chunks;
    const onDisk = chunks?.total > 0 ? `${count(chunks.held)} of ${count(chunks.examined)} chunks` : "–";
    if (!c.held) {
      return row(c.node, c.reason ? `unknown: ${c.reason}` : c.chunks?.held > 0 ? "owner of a part" : "no copy", "–", onDisk);
    }
    return row(c.node, c.node === v.owner ? "owner" : "copy", c.held.hot ? "whole object" : "no", onDisk);
  });
  const table = el("table", { class: "stack" }, el("thead", null, el("tr", null, ...heads("Node", "Role", "In memory", "On disk"))), el("tbody"));
  fill(table.tBodies[0], rows, "There are no nodes.");
  return el("div", { class: "wide", tabindex: 0, role: "region", "aria-label": "Copies on each node" }, table);
}

export function init(report) {
  show = report;
  folders.init(purgeButton);
  byId("objects-purge-close").addEventListener("click", () => {
    progress.stop();
    byId("objects-purge").hidden = true;
    (purgedBy.isConnected ? purgedBy : byId("objects-title")).focus();
  });
  filter.addEventListener("change", () => show(showHottest));
  filter.addEventListener("submit", (event) => event.preventDefault());
  lookup.addEventListener("submit", (event) => {
    event.preventDefault();
    const isFolder = event.submitter?.value === "browse" || lookup.elements.name.value.endsWith("/");
    const link = isFolder ? folderLink : objectLink;
    go(link(lookup.elements.bucket.value, lookup.elements.name.value));
  });
}
