/** V8 flags that lower the processor time of tests. The defaults suit a process that serves for hours. */

/** How long V8 runs a function before it optimises it; the default is 67,584. Node.js 22 and later refuse this flag. */
const optimiseAfter = (bytecodes: number): readonly string[] =>
  process.versions.node.startsWith("20.") ? [`--interrupt-budget=${bytecodes}`] : [];

/**
 * For a process that lives for seconds, which would otherwise spend half of its time on optimising. It also starts with the full young
 * generation, instead of growing it by one collection at a time.
 */
export const SHORT_LIFE: readonly string[] = [...optimiseAfter(600_000), "--min-semi-space-size=16"];

/** For a process that computes for minutes while all processors are busy, so that parallel garbage collection gains nothing. */
export const LONG_COMPUTATION: readonly string[] = [
  ...optimiseAfter(200_000),
  "--min-semi-space-size=64",
  "--max-semi-space-size=64",
  "--single-threaded-gc",
];
