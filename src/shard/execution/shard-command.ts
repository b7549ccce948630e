/** What a call declares: everything that a door, a script or a program has to know of a Redis command on collections. */
import type { Category, KeyAccess } from "../../base/categories.ts";
import type { Work } from "../../store/work.ts";
import type { ErrorReply, Reply } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import type { ShardCall } from "./shard-call.ts";

/** Redis' own flags. `write` and `readonly` also decide whether a call goes through the log. */
export type CallFlag = "blocking" | "denyoom" | "fast" | "readonly" | "write";

/**
 * How an answer is written, as far as its value does not tell. `plain`: strings, numbers, null and lists as they are. `list`: the same, but
 * null stands for a list that there is not. `set`: a list without an order. `map`: a flat list of names and values. `pairs`: a flat list,
 * which RESP3 tells as a list of pairs. `status`: one line. `info`: a map that may hold lists of further ones; `infos`: a list of them.
 * `pending`: a list whose last member is one. `streams`: keys, each with entries, as a list of pairs or a map, or null for none.
 * `scored`: as `plain`, but a number is a double, and a bigint a whole number;
 * `scored-list`: as that, with null as in `list`; `scores`: as that, in pairs; `places`: as that, with null for a place that there is not.
 */
export type CallForm =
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

/** Redis' own grouping, which also decides who may use it. */
export type CallGroup =
  | "bitmap"
  | "generic"
  | "geo"
  | "hash"
  | "hyperloglog"
  | "list"
  | "set"
  | "sorted-set"
  | "stream";

/** The value that a call makes: the key that gets it, and its bytes at most. */
export interface MadeValue {
  readonly key: string;
  readonly bytes: number;
}

/** Of a call that may wait until somebody writes. Where it may not, as in a transaction, it answers at once. @see waits/waits.ts */
export interface Waiting {
  /** For how many milliseconds it waits with such arguments; 0: as long as it takes; null: not at all. */
  readonly forMs: (args: readonly string[]) => number | null;
  /** Positions of the keys that it waits for. Default: all its keys. */
  readonly keys?: (args: readonly string[]) => readonly number[];
  /** The same call for one of these keys. */
  readonly ofKey: (args: readonly string[], key: string) => readonly string[];
  /** Whether `call`, which is for `key` alone, would find something to answer. Changes nothing. */
  readonly isServed: (call: ShardCall, key: string) => boolean;
  /** Its arguments as they mean the same later. Default: as they are. */
  readonly kept?: (call: ShardCall) => readonly string[];
  /** The call that puts back what its answer took. Left out: nothing has left the shard. */
  readonly undo?: (args: readonly string[], answer: readonly Reply[]) => readonly string[];
  /** Of a call that moves a text within the shard: moves it back, unless somebody has taken it from there. */
  readonly moveBack?: (call: ShardCall, text: string) => void;
}

export interface ShardCommand {
  /** Lower case. */
  readonly name: string;
  /** Arguments including the name; -n means at least n. */
  readonly arity: number;
  readonly flags: readonly CallFlag[];
  /** Position of the first key. 0 with {@link ShardCommand.findKeys} where the arguments decide it, as Redis has it. */
  readonly firstKey: number;
  /** Position of the last key; negative counts from the end. */
  readonly lastKey: number;
  readonly keyStep: number;
  /** Positions of all keys, in order, where they depend on other arguments. */
  readonly findKeys?: (args: readonly string[]) => readonly number[];
  /** Positions of patterns of further keys that it reads, each with an asterisk. They must be on the same shard. */
  readonly findPatterns?: (args: readonly string[]) => readonly number[];
  /** What it does with its key at a position, for access rules. Default: it reads, or writes, as its flags say. */
  readonly access?: KeyAccess | ((args: readonly string[], at: number) => KeyAccess);
  readonly group: CallGroup;
  /** Default: that of its group. */
  readonly categories?: readonly Category[];
  /** What follows the name, as `server/syntax.ts` reads it. */
  readonly syntax: string;
  /** One sentence. */
  readonly summary: string;
  /** Its arguments without a database that they choose for a key, which gets its name there instead; or why they are refused. */
  readonly resolve?: (args: readonly string[]) => readonly string[] | ErrorReply;
  /** Where its answer names keys: it begins with one, or every other item is one. Left out: nowhere. */
  readonly tellsKeys?: "first" | "every-other";
  /** Default: plain. */
  readonly form?: CallForm | ((args: readonly string[]) => CallForm);
  /** Of a family: what follows the name chooses one of these. */
  readonly members?: CallMembers;
  /** It has to know the time, which comes with it so that all replicas have the same. */
  readonly isTimed?: boolean;
  /**
   * Of a call that may be asked of several shards: the same with the keys at these positions only. Each answers a flat list of keys, in the
   * order asked for, and of what belongs to them; or null.
   */
  readonly ofKeys?: (args: readonly string[], keys: readonly number[]) => readonly string[];
  /** For those that write a whole string anew, which may be large although the call is short. */
  readonly makes?: (shard: ShardState, args: readonly string[]) => MadeValue;
  /** It may add as much as all values of its keys take. */
  readonly copies?: boolean;
  /** Of a call that writes: the one that reads the same, if it changes nothing with such arguments. */
  readonly asQuery?: (args: readonly string[]) => readonly string[] | null;
  readonly waits?: Waiting;
  /** How long it will take, told by the members that it goes through. Changes nothing, and takes little itself. Left out: never long. @see in-steps.ts */
  readonly effort?: (call: ShardCall) => number;
  /**
   * Steps that the meter is charged before the command starts. Left out: they follow from {@link ShardCommand.effort}. A command without either calls
   * {@link ShardCall.spend} before any work that is not proportional to its arguments.
   */
  readonly price?: (call: ShardCall) => number;
  /** The same as {@link ShardCommand.run} a piece at a time. It finds all keys through `call`, and changes nothing before its last piece. */
  readonly work?: (call: ShardCall) => Work<Reply>;
  /** What it does, in the same way on every replica. A refused call changes nothing. */
  readonly run: (call: ShardCall) => Reply;
}

/** One member of a family; what it does not say is as its family has it. */
export interface CallMember {
  /** Arguments with both names; -n means at least n. */
  readonly arity: number;
  /** How to call it: its name in capitals, then as `ShardCommand.syntax`. */
  readonly usage: string;
  readonly summary: string;
  readonly form?: CallForm;
  readonly run: (call: ShardCall) => Reply;
}

/** By name in lower case. */
export type CallMembers = Readonly<Record<string, CallMember>>;

/** A call on one key, its first argument. */
export function singleKeyCall(spec: Omit<ShardCommand, "firstKey" | "lastKey" | "keyStep">): ShardCommand {
  return { ...spec, firstKey: 1, lastKey: 1, keyStep: 1 };
}

/** Where the keys stand among `args`, in order. */
export function keyPositions(spec: ShardCommand, args: readonly string[]): readonly number[] {
  if (spec.findKeys !== undefined) return spec.findKeys(args);
  const { firstKey, lastKey, keyStep } = spec;
  if (firstKey === lastKey && firstKey < args.length) return [firstKey];
  const positions: number[] = [];
  const last = lastKey < 0 ? args.length + lastKey : Math.min(lastKey, args.length - 1);
  for (let at = firstKey; at <= last; at += keyStep) positions.push(at);
  return positions;
}
