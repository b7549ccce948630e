/**
 * Loads a directory into an empty engine, by the recovery rules of a node:
 *
 * - The end of the newest log is dropped from its first invalid frame, unless that part is known to have been synced.
 * - A damaged snapshot is replaced by the one before it and the logs since.
 * - Any other damage fails the start, and leaves the files as they are.
 */
import { rmSync } from "node:fs";
import { errorCode } from "../../../foundation/base/system-error.ts";
import type { Engine } from "../engine/engine.ts";
import { KeyStage } from "../engine/key.ts";
import { clear } from "../engine/repair.ts";
import { replayChanges } from "./changes.ts";
import { FrameFile, syncDirectoryOf } from "./frame-file.ts";
import { damaged, FrameReader } from "./frames.ts";
import { FIRST_GENERATION, type StoreDirectory } from "./store-directory.ts";

export interface Loaded {
  /** The newest log, ready for more changes. */
  readonly log: FrameFile;
  /** The generation at which loading began. */
  readonly base: number;
  readonly snapshotBytes: number;
  /** Bytes of all logs that were replayed. */
  readonly logBytes: number;
}

export function load(engine: Engine, directory: StoreDirectory): Loaded {
  const snapshots = directory.generations("snapshot");
  const logs = directory.generations("log");
  if (snapshots.length === 0 && logs.length === 0) {
    directory.markFile.verify(null);
    return startEmpty(directory);
  }
  const { base, snapshotBytes, failures } = loadNewestSnapshot(engine, directory, snapshots);
  const newest = Math.max(base, ...logs, ...snapshots);
  let logBytes = 0;
  let previous: FrameReader | null = null;
  for (let generation = base; generation <= newest; generation++) {
    const path = directory.pathOf("log", generation);
    if (!logs.includes(generation)) throw failures[0]?.error ?? damaged(path, "is missing");
    previous = replayLog(engine, path, generation, previous, generation === newest);
    logBytes += previous.position;
  }
  const { path, header, position } = previous as FrameReader;
  directory.markFile.verify({ generation: newest, salt: header.salt, syncedBytes: position });
  for (const { path } of failures) {
    process.emitWarning(`${path} is damaged; the store was loaded from earlier files`, {
      code: "CREMA_STORE_DAMAGED",
      detail: "Check the disk.",
    });
    rmSync(path);
  }
  return { log: FrameFile.resume(path, newest, header.salt, position), base, snapshotBytes, logBytes };
}

function startEmpty(directory: StoreDirectory): Loaded {
  const log = FrameFile.create(directory.pathOf("log", FIRST_GENERATION), FIRST_GENERATION, 0);
  try {
    log.publish();
    syncDirectoryOf(log.path);
  } catch (error) {
    log.discard();
    throw error;
  }
  return { log, base: FIRST_GENERATION, snapshotBytes: 0, logBytes: 0 };
}

function loadNewestSnapshot(engine: Engine, directory: StoreDirectory, generations: readonly number[]) {
  const failures: { readonly path: string; readonly error: unknown }[] = [];
  for (const base of generations.toReversed()) {
    const path = directory.pathOf("snapshot", base);
    try {
      return { base, snapshotBytes: loadSnapshot(engine, path, base), failures };
    } catch (error) {
      if (errorCode(error) !== "CREMA_STORE_DAMAGED") throw error;
      failures.push({ path, error });
      for (const stripe of engine.stripes) engine.exclusive(stripe, clear);
    }
  }
  return { base: FIRST_GENERATION, snapshotBytes: 0, failures };
}

/** Loads a snapshot and returns its size. A snapshot ends with an empty frame, so truncation is detected. */
function loadSnapshot(engine: Engine, path: string, generation: number): number {
  return FrameReader.use(path, generation, (reader) => {
    if (replayFrames(engine, reader) !== 0 || reader.position !== reader.size)
      throw damaged(path, `is damaged at byte ${reader.position}`);
    return reader.size;
  });
}

function replayLog(
  engine: Engine,
  path: string,
  generation: number,
  previous: FrameReader | null,
  isNewest: boolean,
): FrameReader {
  return FrameReader.use(path, generation, (reader) => {
    if (previous !== null && previous.position !== reader.header.previousLogBytes)
      throw damaged(previous.path, `is damaged at byte ${previous.position}`);
    replayFrames(engine, reader);
    if (isNewest && reader.wasSynced()) throw damaged(path, `is damaged at byte ${reader.position}`);
    return reader;
  });
}

/** Replays up to the first invalid frame. Returns the length of the last payload, or -1 if there was none. */
function replayFrames(engine: Engine, reader: FrameReader): number {
  const stage = new KeyStage(engine.context.hasher);
  let lastLength = -1;
  for (let payload = reader.next(); payload !== null; payload = reader.next()) {
    if (!replayChanges(engine, stage, payload))
      throw damaged(reader.path, `has a malformed change before byte ${reader.position}`);
    lastLength = payload.length;
  }
  return lastLength;
}
