// @ts-nocheck
import { get, post, remove } from "./api.js";
import { byId, el, fill, keyed, row, say } from "./dom.js";
import { bytes, count, duration } from "./format.js";
import { showWarnings } from "./notices.js";

const form = byId("warm-form");
const states = {
  listing: "lists the objects", waiting: "waits for the nodes", warming: "reads", complete: "complete", cancelled: "cancelled", failed: "failed",
};
let show;
let lastStart = { request: "", until: 0 }; // until when a repetition of the request starts nothing

// what names the objects of a task.
function what(task) {
  if (task.manifest) {
    return `${task.bucket}: the list ${task.manifest}`;
  }
  return task.keys ? `${task.bucket}: a list of keys` : `${task.bucket}/${task.prefix ?? ""}`;
}

// explain says what a task does, why it pauses, or why it failed.
function explain(task) {
  const pauses = task.nodes.filter((n) => n.pause).map((n) => `${n.node} pauses: ${n.pause}`);
  const left = task.seconds_left === undefined ? [] : [`about ${duration(task.seconds_left)} left`];
  return [stateOf(task, task.check), ...(task.reason ? [task.reason] : []), ...left, ...pauses].join("; ");
}

// stateOf describes a task, or one zone's part of it. A complete check shows its result.
function stateOf(part, isCheck) {
  if (!isCheck) {
    return part.state === "complete" && part.failed > 0 ? "ended with errors" : states[part.state] ?? part.state;
  }
  if (part.state !== "complete") {
    return part.state === "warming" ? "checks" : stateOf(part, false);
  }
  if (part.objects === 0) {
    return "no such objects";
  }
  const result = part.not_cached ? `${count(part.not_cached)} not cached` : "all cached";
  return `${result}${part.expired ? `, ${count(part.expired)} expired` : ""}; ${bytes(part.cached_bytes ?? 0)} in the cache`;
}

// zonesOf returns a line for each zone of a task, or one with the zones that it has left out.
function zonesOf(task) {
  if (task.other_zones && !task.all_zones) {
    return [el("div", { class: "bad" }, `Zones left out: ${task.other_zones.join(", ")}`)];
  }
  return (task.zones ?? []).map((part) => el("div", { class: "hint" }, `${part.zone}: ${stateOf(part, task.check)}`));
}

const warningsOf = (task) => (task.warnings ?? []).map((text) => el("div", { class: "bad" }, text));

// change starts or cancels a task. A refusal stays beside the form, where the next refresh does not remove it.
function change(send) {
  say(byId("warm-text"), "");
  showWarnings(byId("warm-warnings"));
  show(async () => {
    await send().catch((failure) => showWarnings(byId("warm-warnings"), [failure.message]));
    await refresh();
  });
}

function taskRow(task) {
  const cancel = task.ended ? null : el("button", {
    type: "button", "data-needs": "warm", onclick: () => change(() => remove(`admin/cache/prewarm/${task.id}`)),
  }, "Cancel");
  return row(el("span", null, task.check ? "Check of " : "", el("span", { class: "name" }, what(task))),
    el("div", null, explain(task), ...zonesOf(task), ...warningsOf(task)), [`${count(task.objects)} of ${count(task.listed.objects)}`],
    [count(task.already_cached)], [task.check ? "–" : bytes(task.bytes)], [count(task.failed)], cancel ?? "");
}

// refresh shows all tasks, and why objects could not be read.
export async function refresh() {
  const { tasks } = await get("admin/cache/prewarm/tasks");
  fill(byId("warm-rows"), tasks.map((task) => keyed(task.id, taskRow(task))), "No tasks yet.");
  const isNewest = (task) => task === tasks.find((other) => other.bucket === task.bucket);
  fill(byId("warm-errors"), tasks.filter(isNewest).flatMap((task) => task.errors.map((failure) =>
    row(el("span", { class: "name" }, `${task.bucket}/${failure.key}`), failure.node, failure.error))), "No errors.");
}

async function start(check) {
  const { bucket, prefix, zones } = form.elements;
  const body = prefix.value ? { bucket: bucket.value, prefix: prefix.value } : { bucket: bucket.value };
  const task = await post("admin/cache/prewarm", { ...body, check, all_zones: zones.checked });
  say(byId("warm-text"), `Started${check ? " a check" : ""}: ${what(task)}.`);
}

export function init(run) {
  show = run;
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    const check = event.submitter?.value === "check";
    const request = JSON.stringify([check, ...new FormData(form)]);
    if (request !== lastStart.request || performance.now() > lastStart.until) { // Enter twice starts one task
      const own = lastStart = { request, until: Infinity };
      change(() => start(check).finally(() => {
        own.until = performance.now() + 2000;
      }));
    }
  });
}
