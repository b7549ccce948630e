/**
 * Opens the database of a log and reads its records: what was confirmed and synced, and of the rest a first part without a hole. What is
 * behind a hole is removed, so that no later start finds it.
 */

import type { FsyncPolicy } from "../../foundation/base/fsync-policy.ts";
import { errorCode } from "../../foundation/base/system-error.ts";
import { type CheckpointFile, decodeStoreRecord } from "../log-store/store-record.ts";
import { EVERY_RECORD, type MachineCheck, type Replayed, StoreReplay } from "../log-store/store-replay.ts";
import { votesIn } from "../log-store/vote-codec.ts";
import type { RecordDatabase } from "./level-database.ts";
import type { SyncMark } from "./sync-mark.ts";
import { writeAheadDamage } from "./write-ahead-scan.ts";

export interface LogParts {
  readonly database: RecordDatabase;
  readonly logPath: string;
  readonly mark: SyncMark;
  /** The cells beside the log, as they were read. */
  readonly cells: ReadonlyMap<number, Uint8Array>;
  readonly checkpointsKept: number;
  /** How the log will be written. A log without a mark is taken for one that was written so. */
  readonly fsync: FsyncPolicy;
  /** For people. */
  readonly log: (level: "warn", message: string) => void;
}

/** Reads the index of the log, and none of its entries. Rejects with CREMA_STORE_DAMAGED, or with what the file system says. Then the next start finds the same. */
export async function readLog(parts: LogParts): Promise<StoreReplay> {
  const { database, logPath, mark, cells, checkpointsKept, fsync, log } = parts;
  const marked = await mark.readFrom(cells);
  const syncedTo = marked?.to ?? (fsync.type === "always" ? EVERY_RECORD : 0);
  // Where each write is synced, what is dropped is gone from the front, and no mark is needed to tell.
  const synced = { to: syncedTo, from: syncedTo === EVERY_RECORD ? null : (marked?.from ?? null) };
  if (synced.to === EVERY_RECORD) {
    const damage = await writeAheadDamage(logPath).catch(missingIsSound);
    if (damage !== null) throw new Error(`Corruption: ${damage}`);
  }
  if (marked !== null) await mark.keepWhileOpening(marked);
  await database.open();
  const replay = new StoreReplay(checkpointsKept, synced, false);
  let lost = 0;
  for await (const bytes of database.values(synced.from ?? 0)) {
    if (replay.add(bytes)) continue;
    lost++;
    // Without a mark: a log from which records were dropped just before may begin with some of them, and then a hole. What the node
    // remembers of itself lies behind it.
    if (marked === null && holdsNode(bytes))
      throw new Error("Corruption: a record before the node's metadata is missing");
  }
  replay.end();
  replay.index.recall(votesIn(cells));
  if (synced.to === EVERY_RECORD) return replay;
  const { firstSequence, lastSequence } = replay.index;
  await database.remove(0, firstSequence);
  await database.remove(lastSequence + 1, Number.POSITIVE_INFINITY);
  await database.sync();
  if (lost > 0)
    log(
      "warn",
      `the log ends at record ${lastSequence}: power was lost before the next record was synced, so ${lost} later records were discarded`,
    );
  return replay;
}

function holdsNode(bytes: Uint8Array): boolean {
  return decodeStoreRecord(bytes).sections.some(({ header }) => header.type === "node");
}

/** Before the first start there is nothing to look at. */
function missingIsSound(error: unknown): null {
  if (errorCode(error) === "ENOENT") return null;
  throw error;
}

/** Reads the entries that a start needs. `damageOf` is called once for each file, because it reads all of it. */
export async function finishReplay(
  replay: StoreReplay,
  database: RecordDatabase,
  damageOf: (checkpoint: CheckpointFile) => string | null,
): Promise<Replayed> {
  const damages = new Map<string, string | null>();
  const check: MachineCheck = (machine) => {
    if (machine === null || !("file" in machine)) return null;
    if (!damages.has(machine.file)) damages.set(machine.file, damageOf(machine));
    return damages.get(machine.file) ?? null;
  };
  await replay.readEntries(check, (from) => database.values(from));
  return replay.finish(check);
}
