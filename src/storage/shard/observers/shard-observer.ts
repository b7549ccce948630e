/**
 * The interface by which a shard reports its changes: to watches, blocked clients, the change stream, the undo journal, and running snapshots
 * and long reads. An observer implements the methods that it needs. They are called in the middle of a command, so they may read the shard but
 * must not run commands on it.
 */

import type { ShardId } from "../../../foundation/base/ids.ts";
import type { Message } from "../../../foundation/base/message.ts";
import type { Entry, Keyspace } from "../../store/keyspace.ts";
import type { Change, KeyNote } from "../change.ts";
import type { Reply } from "../reply.ts";
import type { Session } from "../sessions/session.ts";
import type { TransactionId } from "../transactions/transaction-id.ts";

/** The positions of the key and the value of a SET in its log entry. */
export interface SetSpans {
  readonly data: Uint8Array;
  readonly keyStart: number;
  readonly keyBytes: number;
  readonly valueStart: number;
  readonly valueBytes: number;
}

export interface ShardObserver {
  /** Whether the observer may miss increments and expiries now. They are applied from their bytes only while every observer may. */
  readonly isIdle?: boolean;
  /** An absent key is about to be added. */
  beforeInsert?(key: string): void;
  /** A present key is about to change its value or expiry, or to be removed. */
  beforeChange?(keyspace: Keyspace, key: string, entry: Entry): void;
  /** Returns true if the observer has detached the key from `keyspace` in order to restore it later. Otherwise the shard removes the key. */
  detach?(keyspace: Keyspace, key: string, entry: Entry): boolean;
  /** All keys of a database, or of all databases (null), are about to be removed. */
  beforeClear?(database: number | null): void;
  beforeSessionChange?(session: Session): void;

  /** A change has got its revision. The keyspace does not reflect it yet, unless its value was changed in place. */
  changed?(change: Change): void;
  /**
   * Replaces all other calls for a SET that was applied from its bytes. The shard takes that fast path only while every observer has this
   * method. `view` is on the bytes of the entry, and `expiresAtMs` is machine time, or null without an expiry. `isNew` says that the key was
   * absent.
   */
  appliedEncodedSet?(
    set: SetSpans,
    view: DataView,
    version: number,
    expiresAtMs: number | null,
    isNew: boolean,
  ): void;
  expiryChanged?(key: string): void;
  /** Follows the change by which a hash has lost some of its fields to expiry. */
  fieldsExpired?(key: string, fields: readonly string[]): void;
  /** Reports a keyspace event that has no revision. */
  noted?(key: string, note: KeyNote): void;
  /** A script or transaction has published `message`. */
  published?(message: Message): void;
  /** A revision was used up without a change. `blank` stands for it in the history. */
  revisionSkipped?(blank: Change): void;
  /** A forced recovery has made earlier revisions meaningless. */
  historyLost?(): void;

  /** The changes since the last call were made by `op`, which is null for work that no client can request. */
  applied?(op: { readonly type: string } | null, reply: Reply): void;
  /** The operations since the last call were one atomic command, script or transaction. */
  commandEnded?(): void;
  /** Returns a function that discards all that is reported from now on, for a rollback. It is valid until the command ends. */
  savepoint?(): () => void;

  /** A part of a cross-shard transaction holds its locks from now on. */
  prepared?(id: TransactionId): void;
  /** The command that begins is the part of a cross-shard transaction that this shard decides. */
  beginCommit?(session: number, sequence: number, participants: readonly ShardId[]): void;
  /** The command that begins is a prepared part. */
  beginPart?(id: TransactionId): void;
  /** A part has ended, or a command that waited for its locks is about to run, within one command of the entry. */
  partEnded?(): void;

  /** `wrapper` replaces `keyspace`, with the same keys. */
  keyspaceWrapped?(keyspace: Keyspace, wrapper: Keyspace): void;
  /** This shard, number `shard`, has given half of its keys to its child. */
  split?(shard: number): void;
  /** This shard has absorbed its child. @see MergeRecord.childSequence */
  merged?(childSequence: number): void;
}
