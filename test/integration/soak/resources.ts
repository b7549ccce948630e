/** Resident memory and open descriptors of the nodes of a test, from /proc. */
import { readdirSync, readFileSync } from "node:fs";
import { expect } from "vitest";

/** What the second half of a run may exceed the first by. Garbage and client connections are spread unevenly. */
const GROWTH_MAX = 1.25;
const SLACK = { mib: 128, descriptors: 10 };

export function workerPids(node) {
  return readFileSync(`/proc/${node.pid}/task/${node.pid}/children`, "utf8")
    .split(" ")
    .filter(Boolean)
    .map(Number);
}

/** The most that any of `nodes` uses, with its workers. */
export function peakUsage(nodes) {
  const peak = (measure) =>
    Math.max(
      ...nodes.map((node) => [node.pid, ...workerPids(node)].reduce((sum, pid) => sum + measure(pid), 0)),
    );
  return {
    mib: peak((pid) => /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))[1] >> 10),
    descriptors: peak((pid) => readdirSync(`/proc/${pid}/fd`).length),
  };
}

/** `samples` are results of `peakUsage` in order of time, all with the same data and number of machines. */
export function expectLevel(what, samples) {
  const half = Math.ceil(samples.length / 2);
  for (const [unit, slack] of Object.entries(SLACK)) {
    const values = samples.map((sample) => sample[unit]);
    expect(Math.max(...values.slice(half)), `${what}, ${unit}: ${values.join(" ")}`).toBeLessThanOrEqual(
      GROWTH_MAX * Math.max(...values.slice(0, half)) + slack,
    );
  }
}
