/** Measures how much of a processor this process gets while it has work. A quota or a crowded machine makes that less than a whole one. */
import { performance } from "node:perf_hooks";
import { cpuQuota, readIfPresent } from "../../network/net/control-groups.ts";

/** The measurement covers this many of the latest calls. */
const SAMPLES = 4;
/** The quota is read again after this many calls, because a running container can be resized. */
const CALLS_PER_QUOTA = 10;

/** Totals since the start of the process. */
export interface ProcessorTimes {
  /** The processor time of all threads. */
  readonly usedMs: number;
  /** The time in which the event loop had work, whether the process was running or throttled. */
  readonly busyMs: number;
}

/**
 * Returns a function for `NodePorts.processorShare`. The measured times reveal any kind of throttling, but only once it has happened.
 * The quota of the control group also holds for a process that is too idle to reach it.
 */
export function processorShareMeter(
  times: () => ProcessorTimes = timesOfProcess,
  quota: () => number = () => cpuQuota(readIfPresent),
): () => number {
  const samples = [times()];
  let calls = 0;
  let cores = 1;
  return () => {
    if (calls++ % CALLS_PER_QUOTA === 0) cores = Math.min(1, quota());
    const oldest = samples[0] as ProcessorTimes;
    const newest = times();
    if (samples.push(newest) > SAMPLES) samples.shift();
    const busyMs = newest.busyMs - oldest.busyMs;
    return busyMs > 0 ? Math.min(cores, (newest.usedMs - oldest.usedMs) / busyMs) : cores;
  };
}

function timesOfProcess(): ProcessorTimes {
  const { user, system } = process.cpuUsage();
  return { usedMs: (user + system) / 1_000, busyMs: performance.eventLoopUtilization().active };
}
