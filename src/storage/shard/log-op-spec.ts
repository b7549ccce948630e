/**
 * What a command declares. Each has one declaration in `ops/`, and the compiler refuses an incomplete
 * one. The codec, the state machine, the limits of requests and nodes, and the simulator all use it.
 */

import type { FieldReader, FieldWriter } from "../../foundation/base/field-codec.ts";
import type { StringValue } from "../store/value-table.ts";
import type { KeyEvent } from "./effects/key-events.ts";
import type { OpReplication } from "./effects/replication.ts";
import type { ShardCommands } from "./execution/command-table.ts";
import type { MadeValue } from "./execution/shard-command.ts";
import type { Growth } from "./growth.ts";
import type { Reply } from "./reply.ts";
import type { ShardState } from "./shard-state.ts";

/** Receives the keys and values of a command or query. */
export interface Payload {
  key(key: string): void;
  value(value: StringValue): void;
}

/** What every command declares. */
export interface LogOpDeclaration<Op extends { readonly type: string }> {
  readonly type: Op["type"];
  /**
   * The first byte of this command on the wire; a second one if it has two encodings. Part of the log and of
   * the protocol, so never changed and never reused.
   */
  readonly tags: readonly number[];
  /** Writes tag and fields. */
  readonly write: (writer: FieldWriter, op: Op) => void;
  /** Reads the fields behind `tag`. */
  readonly read: (reader: FieldReader, tag: number) => Op;
  /** Names every key it touches and every value it carries. */
  readonly carry: (op: Op, payload: Payload, commands: ShardCommands) => void;
  /**
   * The keys that applying the operation can change while no client is blocked and no transaction is prepared. `named-keys` are those
   * that `carry` names, and their load guards. Left out: any key, and the operation may also make later ones change other keys, as a
   * blocked `BLMOVE` does. Leased reads wait only for the operations that can change their keys.
   */
  readonly changes?: "named-keys" | "no-key";
  /** By how much the shard would grow if the command were applied now, assuming that its condition holds. */
  readonly growth: (shard: ShardState, op: Op) => Growth;
  /** Whether it may make the shard grow at all. Left out: unless `growth` is `neverGrows`. */
  readonly mayGrow?: (op: Op, commands: ShardCommands) => boolean;
  /** It changes no key, so it never waits behind a transaction. */
  readonly ignoresKeyLocks?: true;
  /**
   * For commands that change a part of a value and write all of it anew: the bytes of that value. A short command may be much work.
   */
  readonly rewrites?: (shard: ShardState, op: Op) => number;
  /** For an operation that computes a value which can be much larger than the operation: that value's key and size. */
  readonly makes?: (shard: ShardState, op: Op) => MadeValue;
  /** Its reply follows from the values of its keys alone, so a transaction can predict it. @see transactions/prediction.ts */
  readonly isPredictable?: (op: Op) => boolean;
  /** Steps that the meter is charged before the command is applied. Left out: its work is proportional to its own size. @see metering/prices.ts */
  readonly price?: (shard: ShardState, op: Op) => number;
}

/** A command that changes the shard by itself. */
export interface LogOpSpec<Op extends { readonly type: string }> extends LogOpDeclaration<Op> {
  /**
   * `once`: it is sent in a session, so a repeated command is answered and not applied again. `idempotent`:
   * applying it twice has no further effect, so it needs no session.
   */
  readonly applied: "once" | "idempotent";
  /** The keyspace events that `apply` can publish, besides `new` and `del`. */
  readonly notifies: readonly KeyEvent[];
  /** What Redis replicas are sent: `BY_VALUE`, or a function. Operations nested in this one are replicated by their own declarations. */
  readonly replicates: OpReplication<Op>;
  /**
   * Applies the command, in the same way on every replica; `index` is that of the log entry. A refused
   * command changes nothing.
   */
  readonly apply: (shard: ShardState, op: Op, index: number) => Reply;
}

/** A command about transactions, which `transactions/two-phase-participant.ts` carries out. It is sent in a session, like `once`. */
export interface StagedLogOpSpec<Op extends { readonly type: string }> extends LogOpDeclaration<Op> {
  readonly applied: "staged";
}

/** The command that a declaration is of. */
export type LogOpOf<Spec> = Spec extends LogOpDeclaration<infer Op> ? Op : never;
