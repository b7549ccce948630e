/** What runs scripts. It is given to the state machine, which knows no language. */

import { InvariantError } from "../../../foundation/base/assert.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { HashModulo, ShardMap } from "../../../foundation/sharding/shard-map.ts";
import type { EntryMeter } from "../metering/entry-meter.ts";
import type { ErrorReply, Reply } from "../reply.ts";
import type { CommandNumber } from "../sessions/session.ts";

/** One run of a script. */
export interface ScriptOrder {
  /** SHA-1 of the source, in lower case; or the name of a function. */
  readonly name: string;
  /** By their names in {@link ScriptOrder.database}. */
  readonly keys: readonly string[];
  readonly args: readonly string[];
  /** The one that its commands concern, until it selects another. */
  readonly database: number;
  /** It may not change anything. */
  readonly isReadOnly: boolean;
  /** Of its random numbers; 32 bits. */
  readonly seed: number;
  /** When it was sent, in whole milliseconds since 1970: the time of the entry is no time of day. */
  readonly atMs: number;
  /** The shard that it runs on, and how many there are. */
  readonly shard: number;
  readonly shardCount: number;
  /** How keys find theirs. Absent: xxhash64. */
  readonly keyHash?: "crc16" | undefined;
  /** What its caller may do, as the runner encodes it; empty: everything. */
  readonly rights: string;
  /** The node asked has no memory left: commands that need some fail, unless the script says that it may go on. */
  readonly isShortOfMemory?: true | undefined;
  /** What the node asked wants to know of its commands: how many there were, or each of them. Absent: nothing. */
  readonly tells?: "counts" | "calls" | undefined;
  /** The script runs only if this command has run, and otherwise replies `OUT_OF_TURN`. */
  readonly after?: CommandNumber | undefined;
  /** The script's transaction cannot move to cross-shard execution, so `PUBLISH` counts no subscribers. Needs `STORED_SINCE.scriptInspection`. */
  readonly isConfined?: true | undefined;
  /** The source shows that the script uses only {@link keys}, so it waits for locks like a command on them. Needs `SINCE.batches`. */
  readonly usesOnlyKeys?: true | undefined;
  /** Set by a read replica, and never encoded. */
  readonly onCopy?: CopyRules;
  /**
   * Set by cross-shard execution, and never encoded: runs each operation of the script. What it throws ends the script and is thrown again. If
   * `canSuspend`, it may return undefined, and is asked again when the script is resumed.
   */
  readonly execute?: (shard: ShardId, step: ScriptStep, canSuspend: boolean) => Reply | undefined;
  /**
   * Set by the node that received the script, and never encoded: its reply to `INFO`, `PUBSUB`, or `PUBLISH` without the message, and the
   * steps that this costs. Equal arguments get equal results. Only a run with `execute` may use it, because no replica repeats that run.
   */
  readonly inspect?: (args: readonly string[]) => Inspection;
  /** With `execute`: the size of the keys that have been copied. */
  readonly copiedBytes?: () => number;
}

/** @see ScriptOrder.inspect */
export interface Inspection {
  readonly reply: Reply;
  readonly steps: number;
}

/** A step of a transaction. Its type cannot be named here, because steps include scripts. */
export interface ScriptStep {
  readonly command: { readonly type: string } | null;
  readonly query: { readonly type: string } | null;
}

/** The limits of a script that runs on a read replica's copy of a shard. */
export interface CopyRules {
  /** Where the copy has its keys. While shards split, no layout describes that. */
  readonly shardMap: ShardMap;
  /** The error of every command that writes. */
  readonly writeRefusal: string;
  /** Why the copy cannot answer `query`; null if it can. */
  refusalOf(query: { readonly type: string }): ErrorReply | null;
}

/** A function that a library registers. */
export interface LibraryFunction {
  readonly name: string;
  readonly description: string | null;
  readonly flags: readonly string[];
}

/** Functions that clients call by their names. All of it follows from the source. */
export interface Library {
  readonly name: string;
  readonly source: string;
  readonly functions: readonly LibraryFunction[];
}

/** `Shard`: the state that scripts read and change. */
export interface ScriptRunner<Shard> {
  /** The hash that places keys. The shard also checks its placement rules with it. */
  readonly hashModulo: HashModulo;
  /** Why `source` cannot run; null when it can. */
  check(name: string, source: string, isMetered?: boolean): ErrorReply | null;
  /** Runs a script that was checked, in the same way on every replica. `index`: of the log entry. */
  run(shard: Shard, order: ScriptOrder, source: string, index: number): Reply;
  /** The library that `source` describes, or why it is none. `meter`: of the entry that loads it; a snapshot has none. */
  readLibrary(source: string, meter?: EntryMeter): Library | ErrorReply;
  /** Runs the function of `library` that `order` names, as `run` does with a script. */
  call(shard: Shard, order: ScriptOrder, library: Library, index: number): Reply;
  /** As `run` or `call`, but slower. Yields when {@link ScriptOrder.execute} suspends the script. Other scripts may run meanwhile. */
  runResumably(shard: Shard, order: ScriptOrder, program: string | Library): Generator<undefined, Reply>;
}

function missing(): never {
  throw new InvariantError("invariant broken: a shard that applies scripts has a script runner");
}

/** For a machine that never gets a script. */
export const NO_RUNNER: ScriptRunner<unknown> = Object.freeze({
  hashModulo: missing,
  check: missing,
  run: missing,
  readLibrary: missing,
  call: missing,
  runResumably: missing,
});
