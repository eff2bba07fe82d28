// Each page says when its figures are from. The figures below that line are dimmed while they cannot be renewed.

import { time } from "./format.js";

/** @type {Map<string, Date>} when the last successful refresh of each page began */
const renewed = new Map();

/**
 * dated runs the refresh of a page, and shows the age of the page's figures afterwards.
 * @param {string} page
 * @param {() => Promise<void>} refresh
 */
export async function dated(page, refresh) {
  const began = new Date();
  try {
    await refresh();
  } catch (failure) {
    showAge(page, "These figures are old. They are from", "There are no figures yet.");
    throw failure;
  }
  renewed.set(page, began);
  showAge(page, "Figures from", "");
}

/**
 * markOld marks the figures that a page still has from an earlier visit, until their next refresh.
 * @param {string} page
 */
export const markOld = (page) => showAge(page, "Asking the nodes… These figures are from", "Asking the nodes…");

/**
 * @param {string} page
 * @param {string} lead the words before the time
 * @param {string} otherwise the text if the page has had no figures; "" if its figures are current
 */
function showAge(page, lead, otherwise) {
  const line = document.getElementById(`${page}-updated`); // the live view of requests has none
  const at = renewed.get(page);
  line?.replaceChildren(at ? `${lead} ${time(at)}.` : otherwise);
  line?.classList.toggle("old", otherwise !== "");
}
