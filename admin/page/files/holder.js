// Whose token is in use. The page offers only what that allows; the node checks each request anyway.

import { Failure, get } from "./api.js";
import { byId, say } from "./dom.js";

/** @type {Holder} for a node that is too old to say */
const unknown = { kind: "unknown", name: "", actions: ["view", "purge", "warm"], buckets: null };

/** @type {Holder | null} null until the node has answered */
let holder = null;

/** identify asks the node once, names the token in the header, and hides what it may not do. */
export async function identify() {
  if (holder) {
    return;
  }
  /** @type {Holder} */
  const found = await get("admin/token").catch((failure) => {
    if (failure instanceof Failure && failure.status === 404) {
      return unknown;
    }
    throw failure;
  });
  holder = found;
  const titles = { admin: "Admin token", named: `Token ${found.name}`, operator: `Operator ${found.name}`, unknown: "" };
  say(byId("holder"), titles[found.kind]);
  byId("holder").title = `May ${found.actions.join(", ")} in ${found.buckets?.join(", ") ?? "all buckets"}`;
  document.body.dataset.may = [...found.actions, ...(found.buckets ? [] : ["all"])].join(" ");
}

/**
 * ownBuckets returns the buckets that the token is for.
 * @param {string[]} configured "*" among them stands for all others
 */
export const ownBuckets = (configured) =>
  holder?.buckets?.filter((name) => configured.includes(name) || configured.includes("*")).toSorted() ?? configured;
