// The rows of the live view of requests.

import { answerNames } from "./counts.js";
import { el, keyed, row } from "./dom.js";
import { bytes, milliseconds } from "./format.js";
import { reasonText } from "./reasons.js";

const clock = new Intl.DateTimeFormat(undefined, { hour: "2-digit", minute: "2-digit", second: "2-digit", fractionalSecondDigits: 3, hourCycle: "h23" });

const phases = /** @type {const} */ ([
  ["auth_ms", "authorisation"], ["lookup_ms", "lookup"], ["place_ms", "wait for a slot"], ["peer_ms", "other node"],
  ["s3_ms", "S3"], ["body_ms", "body"], ["send_ms", "sending"],
]);

/** @type {(text: string) => HTMLElement} */
const name = (text) => el("span", { class: "name" }, text);

/** @type {(value: string | HTMLElement, ...notes: (string | undefined)[]) => HTMLElement} puts notes after a value */
function noted(value, ...notes) {
  const given = notes.filter(Boolean);
  const title = [typeof value === "string" ? value : value.textContent, ...given].join("\n");
  return el("div", { title }, value, ...given.map((note) => el("span", { class: "hint" }, ` ${note}`)));
}

/**
 * lineRow describes a request in one line, which a click or Enter opens. It leaves out the phases that took less than a
 * tenth of the time.
 * @param {TailLine} line
 * @returns {HTMLElement}
 */
export function lineRow(line) {
  const longPhases = phases.filter(([key]) => line[key] > 0 && line[key] >= line.duration_ms / 10);
  const shown = row(
    noted(name(`${line.list ? "LIST" : line.method} ${line.path ?? `${line.bucket}/${line.key}`}`), line.range),
    clock.format(new Date(line.time)),
    noted(line.node),
    noted(line.client ? name(line.client) : "–", line.issuer, line.remote),
    el("span", { class: line.status >= 400 && "bad" }, String(line.status)),
    line.source ? answerNames[line.source] ?? line.source : "",
    line.reason || line.error ? noted(reasonText(line.reason), line.reason, line.s3_error ? `S3: ${line.s3_error}` : line.error) : "",
    [bytes(line.bytes)],
    [noted(milliseconds(line.duration_ms / 1000), ...longPhases.map(([key, title]) => `${title} ${milliseconds(line[key] / 1000)}`))],
  );
  shown.addEventListener("click", () => getSelection()?.isCollapsed && shown.classList.toggle("open"));
  shown.tabIndex = 0;
  shown.addEventListener("keydown", (/** @type {KeyboardEvent} */ event) => event.key === "Enter" && shown.classList.toggle("open"));
  return keyed(`${line.time} ${line.node}`, shown);
}
