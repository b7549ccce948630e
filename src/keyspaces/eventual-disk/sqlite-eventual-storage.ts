/** The entry point `crema-node/sqlite`: eventual keyspaces in a SQLite database. */
import { writeFile } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { makePrivateFolder } from "../../consensus/disk/private-folder.ts";
import { Reopening } from "../../consensus/disk/reopening.ts";
import { storeError } from "../../consensus/disk/store-error.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { errorCode } from "../../foundation/base/system-error.ts";
import type { EventualStorage, StoredChange } from "../../keyspaces/eventual/storage.ts";
import { SqliteThread, type SqlStatement } from "./sqlite-thread.ts";

/** The exclusive lock is held until the connection closes, and keeps a second node out. A new file shrinks with its data. */
const SETUP = `
  PRAGMA locking_mode = EXCLUSIVE;
  PRAGMA auto_vacuum = FULL;
  PRAGMA journal_mode = WAL;
  PRAGMA journal_size_limit = 16777216;
  PRAGMA synchronous = FULL;
  CREATE TABLE IF NOT EXISTS crema_eventual (key BLOB PRIMARY KEY NOT NULL, value BLOB NOT NULL);`;
const PUT = "INSERT OR REPLACE INTO crema_eventual (key, value) VALUES (?, ?)";
const DELETE = "DELETE FROM crema_eventual WHERE key = ?";
const PAGE = "SELECT rowid, key, value FROM crema_eventual WHERE rowid > ? ORDER BY rowid LIMIT 500";
const SQLITE_BUSY = 5;
const SQLITE_CORRUPT = 11;
const SQLITE_FULL = 13;
const SQLITE_NOTADB = 26;

/**
 * Stores a node's eventual keyspaces in one SQLite file. Each batch is a transaction that is synced before it is
 * confirmed. Calls reject with CREMA_STORE_LOCKED, CREMA_STORE_DAMAGED, CREMA_STORE_UNWRITABLE or CREMA_DISK_FULL.
 */
export class SqliteStorage implements EventualStorage {
  readonly #database: Reopening<SqliteThread>;

  /** `file` and its directory are created at the first use, readable only by their owner. */
  constructor(file: string) {
    if (typeof file !== "string" || file === "")
      throw new TypeError("SqliteStorage needs the path of a file");
    const path = resolve(file);
    this.#database = new Reopening(
      () => openFile(path),
      (error) => explain(path, error),
    );
  }

  /** Yields everything stored. */
  async *load(): AsyncIterable<readonly [key: Uint8Array, value: Uint8Array]> {
    for (let after = 0, isDone = false; !isDone;) {
      const rows = await this.#database.use((thread) => thread.transaction([[PAGE, after]]));
      isDone = rows.length === 0;
      for (const [rowId, key, value] of rows as [number, Uint8Array, Uint8Array][]) {
        after = rowId;
        yield [key, value];
      }
    }
  }

  /** Stores all changes or none. */
  async write(changes: readonly StoredChange[]): Promise<void> {
    // Posting a view to a thread would copy the whole buffer behind it.
    const statements = changes.map(
      ({ key, value }): SqlStatement =>
        value === null ? [DELETE, new Uint8Array(key)] : [PUT, new Uint8Array(key), new Uint8Array(value)],
    );
    await this.#database.use((thread) => thread.transaction(statements));
  }

  /** Closes the file and releases its lock. Idempotent. */
  close(): Promise<void> {
    return this.#database.close();
  }
}

async function openFile(path: string): Promise<SqliteThread> {
  await makePrivateFolder(dirname(path));
  // An existing file must not be opened here: closing any descriptor of it would drop this process's POSIX locks.
  await writeFile(path, "", { flag: "wx", mode: 0o600 }).catch((error: unknown) => {
    if (errorCode(error) !== "EEXIST") throw error;
  });
  return new SqliteThread(path, SETUP);
}

function explain(path: string, cause: unknown): Error {
  // The low byte of an extended result code is the primary one.
  const code = Number(errorCode(cause)) & 0xff;
  if (code === SQLITE_BUSY)
    return new CremaError("CREMA_STORE_LOCKED", `${path} is in use: each node needs its own file`, { cause });
  if (code === SQLITE_CORRUPT || code === SQLITE_NOTADB)
    return new CremaError("CREMA_STORE_DAMAGED", `${path} is damaged or not a SQLite database`, { cause });
  if (code === SQLITE_FULL)
    return new CremaError("CREMA_DISK_FULL", `the disk of ${path} is full: free some space`, {
      cause,
      retryable: true,
    });
  return storeError(path, cause);
}
