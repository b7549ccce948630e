/** One copy of a running source: a snapshot of each primary, or a scan where PSYNC is refused. */
import { readRdb } from "../../../storage/rdb/rdb-records.ts";
import { ReplicationLink, ReplicationRefused } from "../replication-link.ts";
import type { Session } from "../resp/client.ts";
import type { Endpoint } from "../resp/endpoint.ts";
import type { Source } from "../source.ts";
import type { Input } from "./input.ts";
import { type ScanOptions, scanRecords } from "./scan.ts";

const SCAN_NOTE =
  "a copy by SCAN and DUMP is not a snapshot: keys that were written or deleted meanwhile may be missing or out of date. " +
  "Stop all writers first, and check with --verify";

/** Returns an input that copies each primary once. If `scans` is true, it uses SCAN without trying PSYNC. */
export function serverInput(source: Source, session: Session, scans: boolean, options: ScanOptions): Input {
  return {
    bytes: null,
    async *read(census) {
      await source.checkLinks();
      for (const { endpoint } of source.primaries) {
        const link = scans ? null : await openLink(endpoint, session);
        try {
          if (link === null) census.notes.add(SCAN_NOTE);
          yield* link === null
            ? scanRecords(endpoint, session, census, options)
            : readRdb(census.counting(link.snapshot()));
        } finally {
          link?.close();
        }
      }
      // A key whose slot has moved meanwhile may be in none of the copies.
      if (source.primaries.length > 1) await source.refresh();
    },
  };
}

async function openLink(endpoint: Endpoint, session: Session): Promise<ReplicationLink | null> {
  try {
    return await ReplicationLink.open(endpoint, null, session.signal);
  } catch (error) {
    if (!(error instanceof ReplicationRefused)) throw error;
    session.notify(`${error.message}; copying by SCAN and DUMP`);
    return null;
  }
}
