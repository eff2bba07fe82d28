import { el } from "./dom.js";

/**
 * exportSavings saves the rows of an answer as a CSV file. Its name has the days, and says if the figures are synthetic.
 * @param {Savings} shown
 */
export function exportSavings({ by, from, to, synthetic, csv }) {
  const file = URL.createObjectURL(new Blob([csv], { type: "text/csv" }));
  const lastDay = new Date(Date.parse(to) - 1).toISOString().slice(0, 10);
  el("a", { href: file, download: `rookery-${synthetic ? "synthetic-" : ""}savings-by-${by}-${from.slice(0, 10)}-to-${lastDay}.csv` }).click();
  setTimeout(() => URL.revokeObjectURL(file), 60e3); // a browser may ask where to save it first
}
