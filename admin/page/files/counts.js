// Turns the counts of the admin API into figures that do not overlap.

/** The names of the ways in which a read is answered, in the order in which the page shows them. */
export const answerNames = { hot: "Memory", disk: "Disk", peer: "Other node", origin: "S3", confirmed: "Revalidated", redis: "Redis" };

/** @typedef {keyof typeof answerNames} Answer */
/** @typedef {Record<Answer | "hits" | "reads" | "requests" | "lists" | "writes" | "errors", number>} Counts */

export const answers = /** @type {Answer[]} */ (Object.keys(answerNames));
const caches = /** @type {const} */ (["hot", "disk", "peer", "redis"]);

/**
 * split takes the hits that S3 had to confirm out of their sources. Missing details count as zero.
 * @param {Sources & {other: number, details?: TrafficDetails}} traffic
 * @returns {Counts}
 */
export function split(traffic) {
  const { confirmed, lists = 0, writes = 0, errors = 0, unrouted = 0 } = traffic.details ?? {};
  const counts = { hot: 0, disk: 0, peer: 0, redis: 0, origin: traffic.origin, confirmed: 0, hits: 0, lists, writes, errors };
  for (const name of caches) {
    const all = traffic[name] ?? 0;
    const asked = Math.min(all, confirmed?.[name] ?? 0); // a node reads its counters one after the other
    counts[name] = all - asked;
    counts.hits += all - asked;
    counts.confirmed += asked;
  }
  const reads = counts.hits + counts.confirmed + counts.origin;
  return { ...counts, reads, requests: reads + traffic.other + unrouted };
}
