/** What a shard reports to the recorder of the change stream, beyond its `EffectNotes`. */
import type { ShardId } from "../../base/ids.ts";
import type { TransactionId } from "../transactions/transaction-id.ts";

/** Where the key and the value of a SET lie in its log entry. */
export interface SetSpans {
  readonly keyStart: number;
  readonly keyBytes: number;
  readonly valueStart: number;
  readonly valueBytes: number;
}

export interface ChangeNotes {
  /** A string was overwritten in place. `view` is on the bytes of the entry, and `expiresAtMs` is machine time; null: never. */
  overwritten(set: SetSpans, view: DataView, version: number, expiresAtMs: number | null): void;
  /** A part of a cross-shard transaction holds its locks from now on. */
  prepared(id: TransactionId): void;
  /** Until the next `ended`, changes belong to the part of a transaction that this shard decides. */
  beginCommit(session: number, sequence: number, participants: readonly ShardId[]): void;
  /** Until the next `ended`, changes belong to a prepared part. */
  beginPart(id: TransactionId): void;
}
