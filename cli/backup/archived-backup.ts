/** The state in a location of automatic backups, as the bytes of a backup file. */
import { setTimeout as delay } from "node:timers/promises";
import { loadKeyHash } from "../../src/foundation/sharding/key-hash.ts";
import {
  type ArchivedState,
  findArchivedState,
  TimeNotRecorded,
} from "../../src/streams/backup/archive/archive-reader.ts";
import { stateFile } from "../../src/streams/backup/history/state-file.ts";
import { openLocation } from "../../src/streams/buckets/open-location.ts";
import { CommandFailed } from "../command-failed.ts";
import type { BackupKeys } from "./key-file.ts";
import { reasonOf } from "./take-backup.ts";

/** An idle cluster records a moment within this time. */
const RECORDED_WITHIN_MS = 7_000;
const RETRY_MS = 1_000;

export interface ArchivedBackup {
  readonly clusterId: string;
  readonly asOfMs: number;
  readonly hasSettings: boolean;
  readonly damages: readonly string[];
  readonly bytes: AsyncIterable<Uint8Array>;
}

/** Reads and checks everything up to `atMs` once. Throws `CommandFailed`. Idle connections do not keep the program running. */
export async function openArchivedBackup(
  location: string,
  endpoint: string,
  keys: BackupKeys | null,
  atMs: number,
): Promise<ArchivedBackup> {
  const failed = (cause: unknown) =>
    new CommandFailed(`cannot restore from ${location}: ${reasonOf(cause)}`, { cause });
  try {
    const state = await findWhenRecorded(openLocation(location, endpoint, keys?.keys ?? []), atMs);
    if (state === null) throw new Error("it holds no backup");
    const { history, point, damages } = state;
    async function* bytes(): AsyncGenerator<Uint8Array> {
      try {
        yield* stateFile(history, point, (await loadKeyHash()).modulo);
      } catch (cause) {
        throw failed(cause);
      }
    }
    const { clusterId, asOfMs, settings } = point;
    return {
      clusterId,
      asOfMs,
      hasSettings: settings.some(({ kind }) => kind !== "placement"),
      damages,
      bytes: bytes(),
    };
  } catch (cause) {
    throw failed(cause);
  }
}

/** Waits if `atMs` is so recent that a running cluster may still record it. */
async function findWhenRecorded(
  store: ReturnType<typeof openLocation>,
  atMs: number,
): Promise<ArchivedState | null> {
  for (;;) {
    const isRecent = Math.abs(Date.now() - atMs) < RECORDED_WITHIN_MS;
    try {
      return await findArchivedState(store, atMs);
    } catch (error) {
      if (!(error instanceof TimeNotRecorded && isRecent)) throw error;
    }
    await delay(RETRY_MS);
  }
}
