/** What everything that is built on keys needs of a node or a client. */

import type { Clock } from "../../foundation/ports/clock.ts";
import type { RequestApi } from "../../requests/contracts/request-api.ts";
import type { ProcessLocks } from "../../requests/routing/locks/process-locks.ts";
import type { Watch, WatchOptions } from "../../streams/changes/watch-reader.ts";
import type { Watches } from "../../streams/changes/watches.ts";
import type { CacheApi } from "./cache-api.ts";

export interface DataSource {
  readonly cache: CacheApi;
  readonly clock: Clock;
  readonly watches: Pick<Watches, "watch">;
  /** Reads through it are not counted. @see CacheApi.requests */
  readonly router: Pick<RequestApi, "randomU32" | "read" | "shardMap" | "shardOf"> & {
    readonly locks: ProcessLocks;
  };
}

/** What keeping values near needs. */
export interface WatchedSource {
  readonly cache: Pick<CacheApi, "connecting" | "lookUp" | "lookUpHere" | "writeListeners">;
  readonly clock: Pick<Clock, "nowMs">;
  readonly router: Pick<RequestApi, "shardMap" | "shardOf">;
  readonly watches: Pick<Watches, "flowTo">;
}

/** Begins a watch. For a client that has not connected yet, it begins with the connection. */
export function openWatch({ cache, watches }: DataSource, prefix: string, options?: WatchOptions): Watch {
  const open = (): Watch => watches.watch(prefix, options);
  return cache.connecting?.deferWatch(options, open) ?? open();
}
