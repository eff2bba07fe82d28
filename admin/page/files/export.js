import { getFile } from "./api.js";
import { el } from "./dom.js";

/**
 * exportSavings saves the rows of an answer as a CSV file. Its name has the days, and says if the figures are synthetic.
 * @param {Savings} shown
 */
export async function exportSavings({ by, from, to, synthetic }) {
  const file = URL.createObjectURL(await getFile("admin/savings", { by, from, to, format: "csv" }));
  const lastDay = new Date(Date.parse(to) - 1).toISOString().slice(0, 10);
  el("a", { href: file, download: `rookery-${synthetic ? "synthetic-" : ""}savings-by-${by}-${from.slice(0, 10)}-to-${lastDay}.csv` }).click();
  setTimeout(() => URL.revokeObjectURL(file), 60e3); // a browser may ask where to save it first
}
