// @ts-nocheck
// The answers to clients, from samples of the nodes' counters.

const kept = 60; // samples: more than a minute
const samples = [];

export const sources = ["hot", "disk", "peer", "redis", "origin"];

// record keeps a sample of all nodes that answered.
export function record(nodes) {
  const counters = new Map(nodes.filter((n) => n.status).map((n) => [n.name, n.status.traffic]));
  samples.push({ at: Date.now() / 1000, counters });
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

// between subtracts the counters of two samples. Those of a node that has restarted since count from
// zero again, and a node that is missing in the first sample counts only in total.
function between(before, after) {
  const sum = { at: after.at, seconds: after.at - before.at, hot: 0, disk: 0, peer: 0, redis: 0, origin: 0, other: 0, counts: [], bounds: [] };
  for (const [node, now] of after.counters) {
    const then = before.counters.get(node);
    if (!then && before.at > 0) {
      continue;
    }
    const restarted = then && [...sources, "other"].some((name) => (now[name] ?? 0) < then[name]);
    const start = restarted ? undefined : then;
    for (const name of [...sources, "other"]) {
      sum[name] += (now[name] ?? 0) - (start?.[name] ?? 0);
    }
    (now.counts ?? []).forEach((n, i) => {
      sum.counts[i] = (sum.counts[i] ?? 0) + n - (start?.counts?.[i] ?? 0);
    });
    sum.bounds = now.seconds ?? sum.bounds;
  }
  sum.reads = sources.reduce((all, name) => all + sum[name], 0);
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
