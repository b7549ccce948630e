/** What an import reads, whether from files or from a server. */
import type { RdbRecord } from "../../../storage/rdb/rdb-records.ts";
import type { Census } from "../census.ts";
import type { StreamedCommand } from "../replication-link.ts";

/** Keys and libraries come first. Only an append-only file has commands after them. */
export type InputRecord =
  | RdbRecord
  /** Announces before the first key that commands may follow. */
  | { readonly type: "append-only" }
  | { readonly type: "commands"; readonly commands: readonly StreamedCommand[] };

/** A source of records. */
export interface Input {
  /** null: the size is unknown, and the input can be read only once. */
  readonly bytes: number | null;
  /** Adds the bytes that it reads, and its notes, to `census`. */
  read(census: Census): AsyncGenerator<InputRecord, void>;
}
