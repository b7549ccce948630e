/** The entry point `crema-node/lmdb`: eventual keyspaces in LMDB, through the optional peer dependency `lmdb`. */
import { createHash } from "node:crypto";
import { realpath } from "node:fs/promises";
import { resolve } from "node:path";
import { open, type RootDatabase } from "lmdb";
import { makePrivateFolder } from "../../consensus/disk/private-folder.ts";
import { Reopening } from "../../consensus/disk/reopening.ts";
import { storeError } from "../../consensus/disk/store-error.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { isError } from "../../foundation/base/system-error.ts";
import type { EventualStorage, StoredChange } from "../../keyspaces/eventual/storage.ts";

/**
 * LMDB's keys are short and never empty, so the first byte of a stored key tells how it is made. `PLAIN`: the key follows. `HASHED`: its
 * SHA-256 follows, and the value begins with the key's length (32 bits) and the key. These constants are part of the stored format.
 */
const PLAIN = 1;
const HASHED = 2;
const PLAIN_KEY_BYTES_MAX = 500;
const LENGTH_BYTES = 4;

type Lmdb = RootDatabase<Uint8Array, Uint8Array>;

interface Environment {
  readonly lmdb: Lmdb;
  close(): Promise<void>;
}

/** The directories that are open in this process. LMDB itself lets any number of users share one. */
const inUse = new Set<string>();

/**
 * Stores a node's eventual keyspaces in an LMDB directory. Each batch is a transaction that is synced before it is
 * confirmed. Calls reject with CREMA_STORE_LOCKED, CREMA_STORE_DAMAGED, CREMA_STORE_UNWRITABLE or CREMA_DISK_FULL.
 */
export class LmdbStorage implements EventualStorage {
  readonly #path: string;
  readonly #environment: Reopening<Environment>;

  /** `directory` is created at the first use, readable only by its owner. */
  constructor(directory: string) {
    if (typeof directory !== "string" || directory === "")
      throw new TypeError("LmdbStorage needs the path of a directory");
    this.#path = resolve(directory);
    this.#environment = new Reopening(
      () => openEnvironment(this.#path),
      (error) => explain(this.#path, error),
    );
  }

  /** Yields everything stored. */
  async *load(): AsyncIterable<readonly [key: Uint8Array, value: Uint8Array]> {
    yield* await this.#environment.use(async ({ lmdb }) =>
      Array.from(lmdb.getRange(), ({ key, value }) => decode(key, value)),
    );
  }

  /** Stores all changes or none. */
  write(changes: readonly StoredChange[]): Promise<void> {
    return this.#environment.use(({ lmdb }) => commit(lmdb, changes));
  }

  /** Closes the directory. Idempotent. */
  close(): Promise<void> {
    return this.#environment.close();
  }
}

async function openEnvironment(directory: string): Promise<Environment> {
  await makePrivateFolder(directory);
  const path = await realpath(directory);
  if (inUse.has(path)) throw locked(path);
  const lmdb: Lmdb = open({
    path,
    noSubdir: false,
    encoding: "binary",
    keyEncoding: "binary",
    overlappingSync: false,
    // Batching by turns creates a promise that no caller gets, and that is an unhandled rejection when the disk is full.
    eventTurnBatching: false,
  });
  if (hasOtherProcess(lmdb)) {
    await lmdb.close();
    throw locked(path);
  }
  inUse.add(path);
  return { lmdb, close: () => lmdb.close().finally(() => inUse.delete(path)) };
}

/**
 * Whether another process has the directory open. A read takes a slot in LMDB's table of readers, which stays taken until its
 * process closes the directory or ends.
 */
function hasOtherProcess(lmdb: Lmdb): boolean {
  lmdb.doesExist(Uint8Array.of(PLAIN));
  lmdb.readerCheck();
  return [...lmdb.readerList().matchAll(/^\s*(\d+) /gm)].some(([, pid]) => Number(pid) !== process.pid);
}

async function commit(lmdb: Lmdb, changes: readonly StoredChange[]): Promise<void> {
  try {
    await lmdb.batch(() => {
      for (const { key, value } of changes) {
        if (value === null) void lmdb.remove(storedKey(key));
        else void lmdb.put(storedKey(key), storedValue(key, value));
      }
    });
  } catch (error) {
    // The cause of a failed commit is the rejection of this promise.
    if (isError(error) && "commitError" in error) await error.commitError;
    throw error;
  }
}

function storedKey(key: Uint8Array): Uint8Array {
  return key.length <= PLAIN_KEY_BYTES_MAX
    ? Buffer.concat([Uint8Array.of(PLAIN), key])
    : Buffer.concat([Uint8Array.of(HASHED), createHash("sha256").update(key).digest()]);
}

function storedValue(key: Uint8Array, value: Uint8Array): Uint8Array {
  if (key.length <= PLAIN_KEY_BYTES_MAX) return value;
  const length = Buffer.alloc(LENGTH_BYTES);
  length.writeUInt32BE(key.length);
  return Buffer.concat([length, key, value]);
}

function decode(key: Uint8Array, value: Uint8Array): readonly [key: Uint8Array, value: Uint8Array] {
  if (key[0] === PLAIN) return [key.subarray(1), value];
  if (key[0] !== HASHED) throw new Error("MDB_INVALID: the database holds keys of another program");
  const end = LENGTH_BYTES + new DataView(value.buffer, value.byteOffset).getUint32(0);
  return [value.subarray(LENGTH_BYTES, end), value.subarray(end)];
}

function locked(path: string): CremaError {
  return new CremaError("CREMA_STORE_LOCKED", `${path} is in use: each node needs its own directory`);
}

function explain(path: string, cause: unknown): CremaError {
  return isError(cause) && /MDB_(INVALID|CORRUPTED|PAGE_NOTFOUND|VERSION_MISMATCH)/.test(cause.message)
    ? new CremaError("CREMA_STORE_DAMAGED", `${path} cannot be read: ${cause.message}`, { cause })
    : storeError(path, cause);
}
