/** The input of an import, whether from files or from a server. */
import type { RdbRecord } from "../../../storage/rdb/rdb-records.ts";
import type { Census } from "../census.ts";
import type { StreamedCommand } from "../replication-link.ts";

/** A record of an input. Keys and libraries come first. Only an append-only file has commands after them. */
export type InputRecord =
  | RdbRecord
  /** Announces before the first key that commands may follow. */
  | { readonly type: "append-only" }
  | { readonly type: "commands"; readonly commands: readonly StreamedCommand[] };

/** A source of records. */
export interface Input {
  /** The size of the input; null if it is unknown, in which case the input can be read only once. */
  readonly bytes: number | null;
  /** Yields the records, and adds the bytes read and any notes to `census`. */
  read(census: Census): AsyncGenerator<InputRecord, void>;
}
