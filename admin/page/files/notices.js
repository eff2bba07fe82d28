import { el, withCode } from "./dom.js";

/**
 * showWarnings shows a list of warnings in an element, and hides the element if there are none.
 * @param {HTMLElement} box
 * @param {string[]} [warnings]
 */
export function showWarnings(box, warnings = []) {
  const texts = [...new Set(warnings)];
  box.hidden = texts.length === 0;
  const key = texts.join("\n");
  if (box.dataset.key !== key) { // otherwise screen readers keep their place
    box.dataset.key = key;
    box.replaceChildren(...texts.map((text) => el("p", null, ...withCode(text))));
  }
}

/**
 * missing returns a warning for each node that has not answered.
 * @param {string} what the plural for what is missing, such as "counts"
 * @param {NodeFault[]} nodes
 */
export const missing = (what, nodes) => nodes.map((n) => `The ${what} of ${n.node} are missing: ${n.reason}.`);

/**
 * showCaveats shows what a reader of savings must know before trusting them.
 * @param {HTMLElement} label is shown if the figures are synthetic
 * @param {HTMLElement} box gets the warnings
 * @param {Savings} savings
 * @param {string[]} [more] other warnings
 */
export function showCaveats(label, box, savings, more = []) {
  label.hidden = !savings.synthetic;
  showWarnings(box, [...(savings.warnings ?? []), ...missing("counts", savings.missing), ...more]);
}
