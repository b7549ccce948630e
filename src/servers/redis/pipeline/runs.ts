/** Finds the waiting requests of a connection that are faster as one transaction than in waves. @see shared-commits.ts */
import { ANY_SHARD } from "../../../foundation/base/ids.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import type { Request } from "../request.ts";
import { commandFootprint } from "./request-footprint.ts";
import { type Sequence, sequenceOf } from "./wave.ts";

/** A transaction takes three round trips, so it pays from this many waves. */
const WAVES_MIN = 4;
/** A wave of this many requests is worth its round trip, and ends a run. */
const WAVE_REQUESTS_MAX = 64;
const REQUEST_BYTES_MAX = 64 * 1024;
const RUN_BYTES_MAX = 1024 * 1024;

/**
 * Returns the number of requests from `first` on that should form a run, or 0. A run ends with a write, because later reads are cheaper
 * in a wave. `takesReads` is false if replies may be large, which every replica would compute and store.
 */
export function runLength(first: Request, map: ShardMap, requestsMax: number, takesReads: boolean): number {
  const { client } = first;
  if (client.transaction !== null || client.tracking !== null) return 0;
  let length = 0;
  let count = 0;
  let bytes = 0;
  let waves = 0;
  let inWave = 0;
  let previous: Sequence | null = null;
  let hasWrite = false;
  for (let at: Request | null = first; at !== null && count < requestsMax; at = at.next) {
    const sequence = sequenceInRun(at, map, takesReads);
    bytes += at.argumentBytes;
    if (sequence === null || bytes > RUN_BYTES_MAX) break;
    const isSame: boolean = sequence === previous && sequence !== ANY_SHARD;
    if (previous === null || (!isSame && (hasWrite || at.writes))) {
      waves++;
      inWave = 0;
      hasWrite = false;
    }
    if (++inWave > WAVE_REQUESTS_MAX) return Math.min(length, count - WAVE_REQUESTS_MAX);
    previous = isSame || inWave === 1 ? sequence : ANY_SHARD;
    hasWrite ||= at.writes;
    count++;
    if (at.writes && waves >= WAVES_MIN) length = count;
  }
  return length;
}

/** Returns the sequence of a request that can be a step like any other, and otherwise null. */
function sequenceInRun(request: Request, map: ShardMap, takesReads: boolean): Sequence | null {
  const { client, entry, sent, writes, argumentBytes } = request;
  const { family, group, order, inShard } = entry.spec;
  // A script would lock its whole shard, a large value would be computed twice, and RESTORE may record its step in a later turn.
  if (entry.name === "restore") return null;
  const isPlain = writes
    ? family === "write" && group !== "scripting" && inShard?.copies !== true && inShard?.makes === undefined
    : family === "read" && order === "keys" && takesReads;
  if (!isPlain || argumentBytes > REQUEST_BYTES_MAX) return null;
  const footprint = commandFootprint(client, entry, sent, writes);
  return footprint.path === "executor" ? null : sequenceOf(client, map, footprint);
}
