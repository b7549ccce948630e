/**
 * Copies one server with SCAN and DUMP. A key that stays unchanged from the start to the end is copied exactly. Any other key is
 * missing or has a value that it had meanwhile. SCAN may return a key twice, and the second copy replaces the first.
 */
import { dumpRecords, EXPIRY_MS_MAX, type RdbRecord } from "../../../storage/rdb/rdb-records.ts";
import type { Census } from "../census.ts";
import { ImportFailed, Refused } from "../failures.ts";
import { Client, infoField, type Session, unlessRefused } from "../resp/client.ts";
import type { Connection } from "../resp/connection.ts";
import { addressOf, type Endpoint } from "../resp/endpoint.ts";
import type { Selection } from "../selection.ts";
import { filledDatabases, librariesOf } from "../source-contents.ts";

/** The options that select the keys and libraries of a scan. */
export interface ScanOptions {
  readonly selection: Selection;
  /** Whether libraries may be left out if the user cannot list them. */
  readonly skipsUnsupported: boolean;
}

/** The number of keys in one round trip adapts, so that their values have about this size. */
const WINDOW_BYTES = 4 * 1024 * 1024;
const WINDOW_KEYS_MAX = 256;

/** Throws `ImportFailed` and `UnreadableRdb`. */
export async function* scanRecords(
  endpoint: Endpoint,
  session: Session,
  census: Census,
  { selection, skipsUnsupported }: ScanOptions,
): AsyncGenerator<RdbRecord, void> {
  const server = new Client([endpoint], session);
  const libraries = await librariesOf(server).catch((error) => {
    if (!(error instanceof Refused)) throw error;
    if (!skipsUnsupported)
      throw new ImportFailed(
        `${error.message}. Allow FUNCTION LIST, or add --skip-unsupported to leave out any libraries`,
      );
    census.notes.add("not imported: function libraries, because the source refuses FUNCTION LIST");
    return [];
  });
  for (const source of libraries) yield { type: "library", source };
  const databases = await filledDatabases(server, selection);
  server.close();
  for (const database of databases.keys()) {
    const client = new Client([endpoint], session, database, sameProcessCheck());
    try {
      yield* databaseRecords(client, selection, census);
    } finally {
      client.close();
    }
  }
}

async function* databaseRecords(
  client: Client,
  selection: Selection,
  census: Census,
): AsyncGenerator<RdbRecord, void> {
  let windowKeys = 1;
  let hasExpiryTimes: boolean | undefined;
  for await (const page of client.scan(["SCAN"], ...selection.scanOptions)) {
    hasExpiryTimes ??= (await unlessRefused(client.call("PEXPIRETIME", page[0] as string))) !== null;
    const expiry = hasExpiryTimes ? "PEXPIRETIME" : "PTTL";
    for (const rest = [...page]; rest.length > 0;) {
      const names = rest.splice(0, windowKeys);
      const replies = await client.callAll(
        names.flatMap((name) => [
          ["DUMP", name],
          [expiry, name],
        ]),
      );
      const originMs = hasExpiryTimes ? 0 : Date.now();
      let bytes = 0;
      for (const [at, name] of names.entries()) {
        const [dump, time] = [replies[2 * at], Number(replies[2 * at + 1])];
        // The key has expired or was deleted since SCAN returned it.
        if (typeof dump !== "string" || time === -2) continue;
        bytes += dump.length;
        const expiresAtMs = time === -1 ? null : Math.min(originMs + time, EXPIRY_MS_MAX);
        yield* dumpRecords({ database: client.database, name, expiresAtMs }, dump);
      }
      census.bytes += bytes;
      windowKeys = Math.min(
        2 * windowKeys,
        WINDOW_KEYS_MAX,
        Math.ceil((names.length * WINDOW_BYTES) / bytes),
      );
    }
  }
}

/** A cursor is valid only in the process that returned it. After a restart or a failover, a scan would miss keys without an error. */
function sameProcessCheck(): (connection: Connection) => Promise<void> {
  let firstRunId: string | null | undefined;
  return async (connection) => {
    const runId = infoField((await unlessRefused(connection.callAll([["INFO", "server"]])))?.[0], "run_id");
    if (firstRunId !== undefined && runId !== firstRunId)
      throw new ImportFailed(
        `${addressOf(connection.endpoint)} may have restarted or failed over, so the scan cannot continue`,
      );
    firstRunId = runId ?? null;
  };
}
