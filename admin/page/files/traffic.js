// @ts-nocheck
// The answers to clients, from samples of the nodes' counters.

import { split } from "./counts.js";

const kept = 60; // samples: more than a minute
const samples = [];

const counters = ["hot", "disk", "peer", "redis", "origin", "other"];

// record keeps a sample of all nodes that answered.
export function record(nodes) {
  const byNode = new Map(nodes.filter((n) => n.status).map((n) => [n.name, n.status.traffic]));
  samples.push({ at: Date.now() / 1000, counters: byNode });
  samples.splice(0, samples.length - kept);
}

// total adds up the counters of all nodes since they started.
export const total = () => between({ at: 0, counters: new Map() }, samples.at(-1));

// latest returns the traffic of the last minute, or of the time since the page was opened. It is
// null before the second sample.
export function latest() {
  const last = samples.at(-1);
  const first = samples.find((s) => last.at - s.at <= 61);
  return first === last ? null : between(first, last);
}

// ratesOf returns a node's requests and sent bytes per second, for the time of latest. It is null before the node's
// second sample.
export function ratesOf(node) {
  const own = samples.filter((s) => samples.at(-1).at - s.at <= 61 && s.counters.has(node));
  if (own.length < 2) {
    return null;
  }
  const now = own.at(-1).counters.get(node);
  const { requests, sent, seconds } = between(own[0], { at: own.at(-1).at, counters: new Map([[node, now]]) });
  return { requests: requests / seconds, bytes: sent / seconds };
}

// between subtracts the counters of two samples. Those of a node that has restarted since count from
// zero again, and a node that is missing in the first sample counts only in total.
function between(before, after) {
  const sum = { at: after.at, seconds: after.at - before.at, sent: 0, counts: [], bounds: [], ...split({ origin: 0, other: 0 }) };
  for (const [node, now] of after.counters) {
    const then = before.counters.get(node);
    if (!then && before.at > 0) {
      continue;
    }
    const restarted = then && counters.some((name) => (now[name] ?? 0) < then[name]);
    const start = restarted ? undefined : then;
    const earlier = start && split(start);
    for (const [name, n] of Object.entries(split(now))) {
      sum[name] += Math.max(0, n - (earlier?.[name] ?? 0));
    }
    sum.sent += Math.max(0, (now.sent_bytes ?? 0) - (start?.sent_bytes ?? 0));
    (now.counts ?? []).forEach((n, i) => {
      sum.counts[i] = (sum.counts[i] ?? 0) + n - (start?.counts?.[i] ?? 0);
    });
    sum.bounds = now.seconds ?? sum.bounds;
  }
  return sum;
}

// quantile estimates the duration, in seconds, within which a part of the requests was answered. It
// is null without requests.
export function quantile(traffic, part) {
  const all = traffic.counts.reduce((sum, n) => sum + n, 0);
  let rest = all * part;
  for (let i = 0; i < traffic.counts.length && all > 0; i++) {
    const n = traffic.counts[i];
    if (n > 0 && rest <= n) {
      const low = i > 0 ? traffic.bounds[i - 1] : 0;
      const high = traffic.bounds[i] ?? low; // beyond the last bound, nothing more is known
      return low + (high - low) * (rest / n);
    }
    rest -= n;
  }
  return null;
}
