// @ts-nocheck
import { get, post, remove } from "./api.js";
import { byId, el, fill, row, say } from "./dom.js";
import { bytes, count, duration } from "./format.js";
import { showWarnings } from "./notices.js";

const form = byId("warm-form");
const states = {
  listing: "lists the objects", waiting: "waits for the nodes", warming: "reads", complete: "complete", cancelled: "cancelled", failed: "failed",
};
let show;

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
  return [states[task.state] ?? task.state, ...(task.reason ? [task.reason] : []), ...left, ...pauses].join("; ");
}

function taskRow(task) {
  const cancel = task.ended ? null : el("button", {
    type: "button", onclick: (event) => {
      event.target.blur(); // so that the table can be replaced
      show(async () => {
        await remove(`admin/cache/prewarm/${task.id}`);
        await refresh();
      });
    },
  }, "Cancel");
  return row(el("span", { class: "name" }, what(task)), explain(task), [`${count(task.objects)} of ${count(task.listed.objects)}`],
    [count(task.already_cached)], [bytes(task.bytes)], [count(task.failed)], cancel ?? "");
}

// refresh shows all tasks, and why objects could not be read.
export async function refresh() {
  const { tasks } = await get("admin/cache/prewarm/tasks");
  fill(byId("warm-rows"), tasks.map(taskRow), "No tasks yet.");
  fill(byId("warm-errors"), tasks.flatMap((task) => task.errors.map((failure) =>
    row(el("span", { class: "name" }, `${task.bucket}/${failure.key}`), failure.node, failure.error))), "No errors.");
}

async function start() {
  const { bucket, prefix } = form.elements;
  const body = prefix.value ? { bucket: bucket.value, prefix: prefix.value } : { bucket: bucket.value };
  say(byId("warm-text"), "");
  showWarnings(byId("warm-warnings"));
  const task = await post("admin/cache/prewarm", body);
  say(byId("warm-text"), `Started: ${what(task)}.`);
  showWarnings(byId("warm-warnings"), task.warnings);
  await refresh();
}

export function init(run) {
  show = run;
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    show(start);
  });
}
