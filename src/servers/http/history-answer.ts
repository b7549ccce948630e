/**
 * What `GET /history` answers, for the dashboard. No imports: a browser's program takes these words, too.
 */
// @public

/** One number for each step, the oldest first; null where there was nothing to measure. */
export type Series = readonly (number | null)[];

/** The last hour of one machine, or of all together. Rates are for each second, times in milliseconds. */
export interface HistorySeries {
  /** Asked by clients of the machine, whichever node leads the shard. */
  readonly reads: Series;
  readonly writes: Series;
  /** Requests that ended in an error. */
  readonly failures: Series;
  /** Of all reads and writes. */
  readonly latencyMedianMs: Series;
  readonly latencyP99Ms: Series;
  /** Of keys, values and their overhead, as they count against the limits. */
  readonly dataBytes: Series;
  /** Of the whole process. */
  readonly processBytes: Series;
  /** Share of the nearest limit in use, 0 .. 1; of several machines that of the fullest one. */
  readonly usedShare: Series;
  /** Share of the keys read in replicas that were there, 0 .. 1. */
  readonly hitRatio: Series;
  readonly evictions: Series;
  readonly refusedWrites: Series;
  /** Share of the disk in use, 0 .. 1; of several machines that of the fullest one. */
  readonly diskUsedShare: Series;
  /** Written to the logs on disk. */
  readonly diskBytes: Series;
  /** Mean time until a disk had confirmed what was written. */
  readonly diskSyncMs: Series;
}

export interface CommandCost {
  readonly command: string;
  readonly calls: number;
  readonly meanMs: number;
}

/** What one machine did in its last step. */
export interface MachineLoad {
  readonly nodeId: string;
  readonly requests: number;
  readonly latencyP99Ms: number | null;
  readonly processBytes: number;
  readonly usedShare: number;
  readonly hitRatio: number | null;
}

export interface HistoryAnswer {
  /** null: of all machines together. */
  readonly nodeId: string | null;
  /** Between two numbers of a series. */
  readonly stepMs: number;
  /** Of the last number, by the wall clock. */
  readonly untilMs: number;
  readonly series: HistorySeries;
  /** Since the machines were started, the slowest on average first. */
  readonly commands: readonly CommandCost[];
  /** The latest slow requests, the slowest first; without keys and values. */
  readonly slow: readonly {
    readonly nodeId: string;
    readonly time: string;
    readonly command: string;
    readonly tookMs: number;
    readonly address: string;
  }[];
  /** By what they were asked, the busiest first. */
  readonly machines: readonly MachineLoad[];
  /** The alert names of the problems that members have detected in themselves. The status has the whole list. */
  readonly alarms: readonly { readonly alarm: string; readonly nodeIds: readonly string[] }[];
  /** Living members that told nothing. */
  readonly silent: readonly string[];
}
