// This month's saving, at the top of the overview.

import { get } from "./api.js";
import { byId, say } from "./dom.js";
import { money, share } from "./format.js";
import { showCaveats } from "./notices.js";
import { covered, period } from "./period.js";

/** refresh requests and shows the saving. */
export async function refresh() {
  /** @type {Savings} */
  const savings = await get("admin/savings", period("month"));
  showCaveats(byId("overview-synthetic"), byId("overview-warnings"), savings);
  const { cost } = savings.total;
  const texts = headline(cost, savings.currency, new Date(savings.from));
  for (const [id, text] of Object.entries(texts)) {
    say(byId(`saving-${id}`), text);
  }
  say(byId("saving-period"), covered(savings));
  byId("saving").classList.toggle("loss", cost.saved_after_nodes < 0);
  const whole = Math.max(cost.s3_alone, cost.paid + cost.nodes) || 1;
  byId("saving-alone-bar").style.width = `${100 * cost.s3_alone / whole}%`;
  byId("saving-paid-bar").style.width = `${100 * (cost.paid + cost.nodes) / whole}%`;
}

/**
 * headline returns the texts by the ends of their elements' ids. The saving is what remains after the cost of the nodes.
 * @param {Cost} cost
 * @param {string} currency
 * @param {Date} from the beginning of the month
 * @returns {Record<string, string>}
 */
export function headline(cost, currency, from) {
  const month = new Intl.DateTimeFormat("en", { month: "long", timeZone: "UTC" }).format(from);
  const isLoss = cost.saved_after_nodes < 0;
  const amount = Math.abs(cost.saved_after_nodes);
  const hasReads = cost.s3_alone > 0;
  // The three large figures must add up as they are shown.
  const cents = (/** @type {number} */ sum) => Math.round(100 * sum) / 100;
  const paid = Math.min(cost.s3_alone, amount, cost.paid + cost.nodes) < 0.02
    ? cost.paid + cost.nodes
    : cents(cost.s3_alone) - cents(cost.saved_after_nodes);
  return {
    title: `${isLoss ? "Extra cost" : "Saved"} in ${month} so far`,
    amount: money(amount, currency),
    share: hasReads ? share(amount, cost.s3_alone) : "",
    meaning: hasReads ? `${isLoss ? "more" : "less"} than S3 alone` : "No reads yet",
    alone: money(cost.s3_alone, currency),
    paid: money(paid, currency),
    parts: cost.nodes > 0
      ? `${money(cost.paid, currency)} for S3 and transfer, ${money(cost.nodes, currency)} for the nodes.`
      : "The nodes count as free until prices.node_per_hour is set.",
  };
}
