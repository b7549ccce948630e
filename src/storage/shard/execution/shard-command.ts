/** The part of a declaration that applies to a Redis command that executes inside the state machine. */
import type { Work } from "../../store/work.ts";
import { type KeyEvent, NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE, type CommandReplication } from "../effects/replication.ts";
import type { ErrorReply, Reply } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import type { CommandMetadata, KeyFlags } from "./command-metadata.ts";
import type { ShardContext } from "./shard-context.ts";

/**
 * How an answer is written, as far as its value does not tell. `plain`: strings, numbers, null and lists as they are. `list`: the same, but
 * null stands for a list that there is not. `set`: a list without an order. `map`: a flat list of names and values. `pairs`: a flat list,
 * which RESP3 tells as a list of pairs. `status`: one line. `info`: a map that may hold lists of further ones; `infos`: a list of them.
 * `pending`: a list whose last member is one. `streams`: keys, each with entries, as a list of pairs or a map, or null for none.
 * `scored`: as `plain`, but a number is a double, and a bigint a whole number;
 * `scored-list`: as that, with null as in `list`; `scores`: as that, in pairs; `places`: as that, with null for a place that there is not.
 */
export type ReplyShape =
  | "plain"
  | "list"
  | "set"
  | "map"
  | "pairs"
  | "status"
  | "info"
  | "infos"
  | "pending"
  | "streams"
  | "scored"
  | "scored-list"
  | "scores"
  | "places";

/** The value that a call makes: the key that gets it, and its bytes at most. */
export interface MadeValue {
  readonly key: string;
  readonly bytes: number;
  /** The call writes only a part of the value. */
  readonly isEdit?: true;
}

/** Of a call that may wait until somebody writes. Where it may not, as in a transaction, it answers at once. @see blocking/blocked-clients.ts */
export interface Waiting {
  /** For how many milliseconds it waits with such arguments; 0: as long as it takes; null: not at all. */
  readonly forMs: (args: readonly string[]) => number | null;
  /** Positions of the keys that it waits for. Default: all its keys. */
  readonly keys?: (args: readonly string[]) => readonly number[];
  /** The same call for one of these keys. */
  readonly ofKey: (args: readonly string[], key: string) => readonly string[];
  /** Whether `context`, which is for `key` alone, would find something to answer. Changes nothing. */
  readonly isServed: (context: ShardContext, key: string) => boolean;
  /** The part of the arguments of a waiting call on which {@link isServed} depends, beside the key. Default: all arguments. */
  readonly condition?: (args: readonly string[]) => string;
  /** Its arguments as they mean the same later. Default: as they are. */
  readonly kept?: (context: ShardContext) => readonly string[];
  /** The call that puts back what its answer took. Left out: nothing has left the shard. */
  readonly undo?: (args: readonly string[], answer: readonly Reply[]) => readonly string[];
  /** Of a call that moves a text within the shard: moves it back, unless somebody has taken it from there. */
  readonly moveBack?: (context: ShardContext, text: string) => void;
}

/** Yields commands on one key, or asks for the type of a key, and is given each reply. It must find its errors before its first write. */
export type SplitCommand = Generator<readonly string[] | { readonly typeOf: string }, Reply, Reply>;

/** What every write declares about its changes. */
export interface WriteEffects {
  /**
   * The keyspace events that it can publish, besides `new` and `del`. A change publishes the first, unless the command passes another to `save`.
   */
  readonly notifies: readonly KeyEvent[];
  /** What Redis replicas are sent: `VERBATIM`, `BY_VALUE`, or a function. */
  readonly replicates: CommandReplication;
}

export const READ_ONLY_EFFECTS: WriteEffects = Object.freeze({ notifies: NO_EVENTS, replicates: BY_VALUE });

/** A command as the state machine finds it in its table. */
export interface ShardCommand extends CommandMetadata, ShardExecution, WriteEffects {}

export interface ShardExecution {
  /** Its arguments without a database that they choose for a key, which gets its name there instead; or why they are refused. */
  readonly resolve?: (args: readonly string[]) => readonly string[] | ErrorReply;
  /** Where its answer names keys: it begins with one, or every other item is one. Left out: nowhere. */
  readonly keysInReply?: "first" | "every-other";
  /** Default: plain. */
  readonly form?: ReplyShape | ((args: readonly string[]) => ReplyShape);
  /** Of a family: what follows the name chooses one of these. */
  readonly subcommands?: ShardSubcommands;
  /** It has to know the time, which comes with it so that all replicas have the same. */
  readonly isTimed?: boolean;
  /**
   * Of a call that may be asked of several shards: the same with the keys at these positions only. Each answers a flat list of keys, in the
   * order asked for, and of what belongs to them; or null.
   */
  readonly ofKeys?: (args: readonly string[], keys: readonly number[]) => readonly string[];
  /**
   * How to run it when its keys are on several shards, without copying whole collections. Left out: all values are copied to one node, where it
   * runs as usual. @see cross-shard/workspace.ts
   */
  readonly split?: (args: readonly string[]) => SplitCommand;
  /** For those that write a string, which may be large although the call is short. */
  readonly makes?: (shard: ShardState, args: readonly string[]) => MadeValue;
  /** For a command that pauses: the cluster version that it may ask {@link ShardContext.allows} for, given these arguments. */
  readonly optionsSince?: (args: readonly string[]) => number | undefined;
  /** It may add as much as all values of its keys take. */
  readonly copies?: boolean;
  /** The command takes what it adds from another key, so a full node lets it use the reserve. @see metering/reserve.ts */
  readonly moves?: boolean;
  /** Of a call that writes: the one that reads the same, if it changes nothing with such arguments. */
  readonly asQuery?: (args: readonly string[]) => readonly string[] | null;
  readonly waits?: Waiting;
  /** How long it will take, told by the members that it goes through. Changes nothing, and takes little itself. Left out: never long. @see incremental.ts */
  readonly effort?: (context: ShardContext) => number;
  /**
   * Steps that the meter is charged before the command starts. Left out: they follow from {@link ShardExecution.effort}. A command without either calls
   * {@link ShardContext.spend} before any work that is not proportional to its arguments.
   */
  readonly price?: (context: ShardContext) => number;
  /** The same as {@link ShardExecution.run} a piece at a time. It finds all keys through `context`, and changes nothing before its last piece. */
  readonly work?: (context: ShardContext) => Work<Reply>;
  /** What it does, in the same way on every replica. A refused call changes nothing. */
  readonly run: (context: ShardContext) => Reply;
}

/** One member of a family; what it does not say is as its family has it. */
export interface ShardSubcommand {
  /** Arguments with both names; -n means at least n. */
  readonly arity: number;
  /** How to call it: its name in capitals, then as `ShardCommand.syntax`. */
  readonly usage: string;
  readonly summary: string;
  readonly keyFlags: KeyFlags;
  readonly form?: ReplyShape;
  readonly run: (context: ShardContext) => Reply;
}

/** By name in lower case. */
export type ShardSubcommands = Readonly<Record<string, ShardSubcommand>>;
