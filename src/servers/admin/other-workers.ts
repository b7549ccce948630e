/** The calls from one worker's servers to the other workers behind the same ports. Parameters and results are plain data. */
import type { ClientFilter } from "./member-clients-api.ts";

/** A change that a Redis command makes to its own process, and that must hold on the whole machine. */
export type ProcessChange =
  | { readonly type: "config"; readonly values: readonly (readonly [name: string, value: string])[] }
  | { readonly type: "load-users" | "reset-stats" | "save" | "forget-scripts" };

/** The settings of a process after all {@link ProcessChange}s. */
export interface ProcessSettings {
  /** The configuration, without the values that come from the cluster. */
  readonly config: readonly (readonly [name: string, value: string])[];
  /** The local users, as an ACL file. */
  readonly users: string;
}

/** By name, the parameters and the result of each call. */
export interface WorkerCalls {
  metrics: [params: null, page: string];
  /** Returns the process details for `GET /debug`. */
  debug: [params: null, facts: object];
  info: [sections: readonly string[], text: string];
  /** Sent to the caller as well, so that all workers apply concurrent changes in one order. Returns the reason for a failure. */
  change: [change: ProcessChange, failure: string | null];
  /** Returns the worker's settings, or null if it has not yet copied them from another worker. */
  settings: [params: null, settings: ProcessSettings | null];
  "list-clients": [filter: ClientFilter, lines: readonly string[]];
}

export type WorkerAnswers<Result> = readonly (readonly [worker: number, result: Result])[];

export interface OtherWorkers {
  /** This worker's number, starting at 1. */
  readonly number: number;
  /** How often a worker with this number was started before. */
  readonly restarts: number;
  /** 40 hexadecimal digits that identify this run of the parent process. */
  readonly runId: string;
  readonly counts: { readonly wanted: number; readonly running: number };
  /** Calls the workers in `to` (default `others`). Never rejects: it omits workers that are down, have no handler or time out. */
  ask<Name extends keyof WorkerCalls>(
    name: Name,
    params: WorkerCalls[Name][0],
    to?: "others" | "all" | number,
  ): Promise<WorkerAnswers<WorkerCalls[Name][1]>>;
  handle<Name extends keyof WorkerCalls>(
    name: Name,
    handler: (params: WorkerCalls[Name][0]) => WorkerCalls[Name][1] | Promise<WorkerCalls[Name][1]>,
  ): void;
}
