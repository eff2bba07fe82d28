// @ts-nocheck
import { byId, el, fill, row, say } from "./dom.js";
import { count } from "./format.js";
import { showWarnings } from "./notices.js";
import * as history from "./purges.js";
import { confirmed, describe, Progress } from "./purging.js";

const form = byId("purge-form");
const labels = { key: "Key of the object", prefix: "Prefix", tag: "Tag" };

let isOwn = false; // the purge in the panel was sent from here, so this node has measured how long it took

// request returns the body of the purge that the form describes.
function request() {
  const { scope, bucket, name, soft } = form.elements;
  const text = name.value;
  const body = {
    key: { bucket: bucket.value, key: text },
    prefix: { bucket: bucket.value, prefix: text },
    tag: { bucket: bucket.value, tags: [text] },
    bucket: { bucket: bucket.value },
    all: { all: true },
  }[scope.value];
  return soft.checked ? { ...body, soft: true } : body;
}

const progress = new Progress((text, state) => {
  say(byId("progress-text"), text);
  showWarnings(byId("progress-warnings"), state?.warnings);
  fill(byId("progress-rows"), (state?.nodes ?? []).map((n) => {
    const applied = n.applied ? "applied" : n.excused ? "has no lease, so it asks S3 before each hit" : "waiting";
    return row(n.name, applied, [n.applied && isOwn ? `${count(n.ms)} ms` : "–"]);
  }), "No node has reported yet.");
});

// openProgress shows the panel for the progress of a purge.
function openProgress(description, own) {
  isOwn = own;
  byId("progress").hidden = false;
  byId("progress-what").replaceChildren(...description);
  byId("progress-title").focus();
}

// adapt shows the fields that the selected scope needs.
function adapt() {
  const scope = form.elements.scope.value;
  const named = Object.hasOwn(labels, scope);
  byId("purge-bucket").hidden = scope === "all";
  form.elements.bucket.disabled = scope === "all";
  byId("purge-name").hidden = !named;
  byId("purge-name").firstElementChild.textContent = labels[scope] ?? "";
  form.elements.name.required = named;
}

export const refresh = history.refresh;

export function init(show) {
  form.addEventListener("change", adapt);
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    const body = request();
    if (await confirmed(body)) {
      openProgress(describe(body), true);
      show(() => progress.send(body).then(refresh));
    }
  });
  history.init(show, (purge) => {
    openProgress(history.what(purge), false);
    show(() => progress.watch(purge));
  });
  adapt();
}
