/** A setup file. It measures the processor time of a test file, for `processor-time-reporter.ts`. */
import { readFileSync } from "node:fs";
import { afterAll } from "vitest";

/** Linux counts in hundredths of a second. */
const TICKS_PER_SECOND = 100;

function ownSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

/** Of the child processes that have ended. Only Linux reports this. */
function childSeconds(): number {
  if (process.platform !== "linux") return 0;
  const fields = readFileSync("/proc/self/stat", "utf8").split(") ").at(-1).split(" ");
  return (Number(fields[13]) + Number(fields[14])) / TICKS_PER_SECOND;
}

const before = { own: ownSeconds(), children: childSeconds(), elapsed: process.uptime() };

// biome-ignore lint/correctness/noEmptyPattern: vitest requires a pattern for the fixtures.
afterAll(({}, file) => {
  file.meta.seconds = {
    own: ownSeconds() - before.own,
    children: childSeconds() - before.children,
    elapsed: process.uptime() - before.elapsed,
  };
});
