/** V8 flags that lower the processor time of tests. The defaults suit a process that serves for hours. */

/**
 * For a process that lives for seconds, which would otherwise spend much of its time on optimising. It also starts with the full young
 * generation, instead of growing it by one collection at a time.
 */
export const SHORT_LIFE: readonly string[] = [
  "--invocation-count-for-maglev=2000",
  "--invocation-count-for-turbofan=30000",
  "--min-semi-space-size=16",
];

/** For a process that computes for minutes while all processors are busy, so that parallel garbage collection gains nothing. */
export const LONG_COMPUTATION: readonly string[] = [
  "--min-semi-space-size=64",
  "--max-semi-space-size=64",
  "--single-threaded-gc",
];
