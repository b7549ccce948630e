/** The request and the reply of the operation `group-work`, by which a worker ends, keeps and takes jobs of a stream group. */
import type { Fields } from "../../store/collections/ordered-page.ts";

/** The maximum number of jobs that one operation takes or examines. */
export const JOBS_AT_ONCE_MAX = 1_000;
export const CHANGES_MAX = 4 * JOBS_AT_ONCE_MAX;

/**
 * `acknowledge` applies to any pending job, and the others only to one that the worker holds. `complete` acknowledges, `keep` renews,
 * `start` counts a delivery, `hand-back` gives the job to any worker, `unstart` does so and takes a delivery back, `retry` delays the job, and
 * `park` gives it up. A position is an encoding.
 */
export const CHANGE_KINDS = [
  "acknowledge",
  "complete",
  "keep",
  "start",
  "hand-back",
  "unstart",
  "retry",
  "park",
] as const;

export interface JobChange {
  readonly kind: (typeof CHANGE_KINDS)[number];
  readonly id: string;
  /** The count that the worker knows. With the consumer's name it identifies the holder. */
  readonly deliveries: number;
  /** The delay of a `retry`. */
  readonly delayMs: number;
}

/** Where the search for abandoned jobs goes on. Both are empty at its start. */
export interface ScanCursor {
  readonly consumer: string;
  readonly id: string;
}

export interface JobTake {
  /** The id after which a missing group starts. Empty: at the first entry, and a missing stream is not created. */
  readonly from: string;
  readonly count: number;
  /** The number of jobs that the program gets at once. The deliveries of the others do not rise yet. */
  readonly counted: number;
  /** The number of retries that may precede new jobs. */
  readonly retries: number;
  /** The maximum number of suspects, which are jobs that may have ended their workers. */
  readonly suspects: number;
  /** 0 means no limit. */
  readonly deliveriesMax: number;
  /** 0 means never. */
  readonly takeOverMs: number;
  /** The consumer's jobs from before this time come first, unless another loop keeps them. 0 means now, and null that there are none. */
  readonly resumesBeforeMs: number | null;
  readonly scan: ScanCursor | null;
  /** The scan gives parked jobs with fewer deliveries another chance. */
  readonly revivesBelow: number;
}

export interface GroupWorkOp {
  readonly type: "group-work";
  readonly key: string;
  readonly group: string;
  readonly consumer: string;
  /** The sender's wall-clock time, which counts only until the shard has one. */
  readonly atMs: number;
  /** Acknowledging also removes an entry that all groups have processed. */
  readonly removes: boolean;
  /** The consumer is deleted if it has no jobs. */
  readonly leaves: boolean;
  /** The last change of a job prevails. */
  readonly changes: readonly JobChange[];
  readonly take: JobTake | null;
}

export const JOB_FLAGS = Object.freeze({ counted: 1, retry: 2, suspect: 4, exhausted: 8 });

export type TakenJob = readonly [id: string, fields: Fields, deliveries: number, flags: number];

/** When the worker should ask again. Times are those of the shard. */
export type Outlook = readonly [
  /** null: not before `await-jobs` is answered or a scan is due. */
  pauseMs: number | null,
  /** The argument of `await-jobs`, or null if the worker must not wait by it. */
  dueBelowMs: number | null,
  /** The next value of {@link JobTake.resumesBeforeMs}. */
  resumesBeforeMs: number | null,
  /** The result of a scan. The cursor is empty if it is complete. */
  scan: readonly [inMs: number, consumer: string, id: string] | null,
];

/** `applied` has 1 or 0 for each change. `outlook` is null without a take. */
export type GroupWorkReply = readonly [
  applied: readonly number[],
  jobs: readonly TakenJob[],
  outlook: Outlook | null,
];
