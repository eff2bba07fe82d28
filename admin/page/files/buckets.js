// The fields in which the reader chooses a bucket.

import { byId, el } from "./dom.js";

/**
 * offerBuckets adds new buckets to the fields of all forms. If "*" is among them, any name is valid, so each list
 * becomes a text field with suggestions.
 * @param {string[]} buckets
 */
export function offerBuckets(buckets) {
  const names = buckets.filter((name) => name !== "*");
  for (const list of /** @type {NodeListOf<HTMLSelectElement>} */ (document.querySelectorAll("select.buckets"))) {
    addOptions(list, names);
    if (buckets.includes("*")) {
      list.replaceWith(el("input", {
        name: list.name, value: list.value, required: list.required, disabled: list.disabled,
        list: "bucket-names", autocomplete: "off", autocapitalize: "off", spellcheck: "false",
      }));
    }
  }
  addOptions(/** @type {HTMLDataListElement} */ (byId("bucket-names")), names);
}

/**
 * chooseBucket sets a field to a bucket, even if that has not been offered yet.
 * @param {HTMLSelectElement | HTMLInputElement} field
 * @param {string} bucket
 */
export function chooseBucket(field, bucket) {
  if (field instanceof HTMLSelectElement) {
    addOptions(field, [bucket]);
  }
  field.value = bucket;
}

/**
 * @param {HTMLSelectElement | HTMLDataListElement} list
 * @param {string[]} names
 */
function addOptions(list, names) {
  const offered = new Set(Array.from(list.options, (option) => option.value));
  list.append(...names.filter((name) => !offered.has(name)).map((name) => el("option", { value: name }, name)));
}
