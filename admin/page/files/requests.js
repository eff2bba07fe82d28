// Shows the requests of all nodes as they finish, like rookery tail. The address has the filter.

import { Failure, get } from "./api.js";
import { byId, fill, say } from "./dom.js";
import { count, time } from "./format.js";
import { lineRow } from "./lines.js";
import { missing, showWarnings } from "./notices.js";
import { go } from "./route.js";

const interval = 1000; // milliseconds between polls
const keptLines = 200;

const form = /** @type {HTMLFormElement} */ (byId("requests-form"));

/** A Watch has what the polls with one filter have returned. */
export class Watch {
  /** @type {HTMLElement[]} the newest first */
  rows = [];
  hasBegun = false;
  /** @type {Failure | null} of the last poll */
  failure = null;
  /** @type {NodeFault[]} */
  #missing = [];
  #lost = 0;
  #gap = "";

  /** @param {Record<string, string>} filter the parameters of /admin/tail */
  constructor(filter) {
    this.filter = filter;
  }

  /** @param {Tail} tail the response to a poll */
  add(tail) {
    const lines = tail.lines.slice(-keptLines).reverse();
    this.rows = [...lines.map(lineRow), ...this.rows].slice(0, keptLines);
    this.#lost += tail.lost + tail.lines.length - lines.length;
    this.#missing = tail.missing;
    if (this.hasBegun && tail.began.length > 0) {
      this.#gap = `Lines of ${tail.began.join(", ")} from before ${time(new Date())} may be missing: the watch was interrupted.`;
    }
    this.hasBegun = true;
    this.failure = null;
  }

  /** isRefused reports whether the node has refused the filter, so that further polls are useless. */
  isRefused() {
    return this.failure?.status === 400 || this.failure?.status === 403;
  }

  /** warnings says which requests are not shown. */
  warnings() {
    const lost = this.#lost > 0 ? `Lines lost because they came too fast: ${count(this.#lost)}. Use a narrower filter.` : "";
    return [this.failure?.message ?? "", lost, this.#gap, ...missing("requests", this.#missing)].filter(Boolean);
  }
}

let watch = new Watch({});
let viewer = ""; // all filters use one id, because a node serves only 8 viewers for a token
let isPaused = false;
let isPolling = false;

/**
 * enter starts a watch with the filter of the address.
 * @param {URLSearchParams} params
 */
export function enter(params) {
  for (const field of form.querySelectorAll("input")) {
    if (field.type === "checkbox") {
      field.checked = params.get(field.name) === field.value;
    } else {
      field.value = params.get(field.name) ?? "";
    }
  }
  watch = new Watch(filterOfForm());
  isPaused = false;
  draw();
  poll();
}

/** @returns {Record<string, string>} the fields that are not empty */
function filterOfForm() {
  const mayHaveSpaces = ["prefix", "client"];
  return Object.fromEntries([...new FormData(form)].filter(([, value]) => value !== "")
    .map(([name, value]) => [name, mayHaveSpaces.includes(name) ? String(value) : String(value).replaceAll(" ", "")]));
}

async function poll() {
  const isVisible = !document.hidden && form.closest("[hidden]") === null;
  if (!isVisible || isPaused || isPolling || watch.isRefused()) {
    return;
  }
  const polled = watch; // the reader may change the filter meanwhile
  isPolling = true;
  /** @type {Tail | Failure} */
  const tail = await get("admin/tail", { ...polled.filter, viewer }).catch((failure) => failure);
  isPolling = false;
  if (tail instanceof Failure) {
    polled.failure = tail;
  } else {
    viewer = tail.viewer;
    polled.add(tail);
  }
  if (!isPaused) {
    draw();
  }
}

function draw() {
  say(byId("requests-pause"), isPaused ? "Resume" : "Pause");
  say(byId("requests-state"), state());
  showWarnings(byId("requests-warnings"), watch.warnings());
  if (byId("requests-rows").firstChild !== watch.rows[0]) { // otherwise selected text stays selected
    fill(byId("requests-rows"), watch.rows, watch.failure ? "Nothing can be shown." : "No requests yet.");
  }
}

function state() {
  if (isPaused) {
    return "Paused. After 10 seconds, the nodes stop keeping lines for this page.";
  }
  if (watch.failure) {
    return watch.isRefused() ? "Stopped." : "Trying again…";
  }
  return watch.hasBegun ? `Watching. The page keeps the newest ${keptLines} lines. A click or Enter opens a line.` : "Asking the nodes…";
}

/** init is called once. */
export function init() {
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    go(`#requests?${new URLSearchParams(filterOfForm())}`);
  });
  byId("requests-pause").addEventListener("click", () => {
    isPaused = !isPaused;
    draw();
  });
  setInterval(poll, interval);
}
