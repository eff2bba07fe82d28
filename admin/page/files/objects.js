// @ts-nocheck
import { Failure, get } from "./api.js";
import { chooseBucket } from "./buckets.js";
import { byId, el, fill, heads, row, say, withCode } from "./dom.js";
import * as folders from "./folders.js";
import { bytes, count, decimal, time } from "./format.js";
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
    notes.push(`Your token may not list ${hot.hidden.join(", ")}, so their keys are hidden.`);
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
    byId("found-actions").replaceChildren(el("a", { href: objectLink(bucket, name) }, "Link to this object"), purgeButton(bucket, { key: name }));
    // The pages that were added to the folder stay, and the object's row agrees with its card.
    showObject(folders.isShown(bucket, prefix) ? folders.reload : (after) => folders.open(bucket, prefix, after));
  } else {
    folders.open(bucket, prefix);
  }
}

// showObject shows the selected object, and lists its folder by calling list. A list ends an outdated version in the
// cache. So it is sent after the explanation, which is then requested again.
async function showObject(list) {
  const object = selected;
  say(byId("found-text"), "Asking the nodes…");
  say(byId("found-time"), "");
  showWarnings(byId("found-warnings"));
  byId("found-reasons").replaceChildren();
  byId("found-details").replaceChildren();
  const request = (path) => get(path, { key: `${object.bucket}:${object.name}` }).catch((failure) => failure);
  const first = request("admin/cache/explain");
  const listed = list(first);
  const { change } = await first;
  const why = await (change ? listed.then(() => request("admin/cache/explain")) : first);
  const v = why instanceof Failure ? why : await request("admin/cache/copies");
  if (object !== selected) {
    return;
  }
  if (v instanceof Failure) {
    say(byId("found-text"), `It is unknown what is cached. ${v.message}`);
    return;
  }
  say(byId("found-time"), `Looked up on ${time(new Date())}.`);
  say(byId("found-text"), why.text);
  showWarnings(byId("found-warnings"), [change, ...(why.warnings ?? [])].filter(Boolean));
  const findings = new Set([...why.next_reads, ...why.reasons].map((finding) => finding.text)); // equal predictions show once
  byId("found-reasons").replaceChildren(...[...findings].map((text) => el("li", null, ...withCode(text))));
  const copies = why.state === "none" ? v.copies.map(({ node, reason }) => ({ node, reason })) : v.copies; // no read gets them
  const held = copies.filter((c) => c.held);
  const best = held.find((c) => c.node === v.owner) ?? held[0];
  byId("found-details").replaceChildren(facts(v, best?.held, why.headers), copiesTable({ ...v, copies }));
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
      show(() => progress.send(body).then(() => (selected ? showObject(folders.reload) : folders.reload())));
    }
  };
  return el("button", { type: "button", class: "small", "data-needs": "purge", "aria-label": `Purge ${name}`, onclick }, "Purge…");
}

// facts lists what is known of the object. headers are those of S3 that decide about caching.
function facts(v, held, headers) {
  const all = [["Owner", v.owner || "none: no node is ready"]];
  if (held) {
    all.push(["Size", bytes(held.size_bytes)], ["Type", held.headers["Content-Type"]?.join(", ") ?? "unknown"], ["ETag", held.etag || "none"],
      ["Last modified", time(held.last_modified)], ["Revalidated", time(held.validated)]);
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
  // The progress of a purge floats above the page, and must not cover the element that has the focus.
  new ResizeObserver(([{ target }]) => {
    document.documentElement.style.scrollPaddingBottom = `${target.offsetHeight + 32}px`;
    document.querySelector("#objects button:focus")?.scrollIntoView({ block: "nearest" });
  }).observe(byId("objects-purge"));
  filter.addEventListener("change", () => show(showHottest));
  filter.addEventListener("submit", (event) => event.preventDefault());
  lookup.addEventListener("submit", (event) => {
    event.preventDefault();
    const isFolder = event.submitter?.value === "browse" || lookup.elements.name.value.endsWith("/");
    const link = isFolder ? folderLink : objectLink;
    go(link(lookup.elements.bucket.value, lookup.elements.name.value));
  });
}
