/**
 * What a query declares. Each has one declaration in `queries/`, and the compiler refuses an incomplete one.
 */

import type { FieldReader, FieldWriter } from "../../foundation/base/field-codec.ts";
import type { ShardCommands } from "./execution/command-table.ts";
import type { ExpiredFirst } from "./expired-first.ts";
import type { Payload } from "./log-op-spec.ts";
import type { ScanCursors } from "./queries/scan-cursors.ts";
import type { Reply } from "./reply.ts";
import type { ShardState } from "./shard-state.ts";

/** The replica that answers a query. */
export interface Asked {
  readonly shard: ShardState;
  readonly cursors: ScanCursors;
  /** It answers for itself alone. Absent: it is one of all replicas that apply an entry, and must answer as they do. */
  readonly isAlone?: true;
}

export interface QuerySpec<Query extends { readonly type: string }> {
  readonly type: Query["type"];
  /** The first byte of this query on the wire, never changed and never reused. */
  readonly tag: number;
  /** Whether the query counts as a use of its keys, for choosing what to evict. */
  readonly uses: boolean;
  /** It never waits behind a transaction. */
  readonly ignoresKeyLocks?: true;
  /** It names no key because it reads none, so it waits only for locks on the whole shard. */
  readonly readsNoKey?: true;
  /** Writes the fields behind the tag. */
  readonly write: (writer: FieldWriter, query: Query) => void;
  readonly read: (reader: FieldReader) => Query;
  /** Names every key that it asks for by name. */
  readonly carry: (query: Query, payload: Payload, commands: ShardCommands) => void;
  /** Its reply follows from the values of its keys alone, so a transaction can predict it. */
  readonly isPredictable?: true;
  /** Steps that the meter is charged when a log entry contains the query. Left out: its work is proportional to its own size. */
  readonly price?: (shard: ShardState, query: Query) => number;
  /** Changes nothing but counters and the use of keys on this replica. `nowMs` as in `CacheMachine.query`. */
  readonly answer: (asked: Asked, query: Query, nowMs: number | null) => Reply | ExpiredFirst;
}

/** The query that a declaration is of. */
export type QueryOf<Spec> = Spec extends QuerySpec<infer Query> ? Query : never;
