/**
 * A command on its way, as the command sees it: its arguments, the shards it may ask, and where its answer goes. A request of a connection is one;
 * so is whatever else runs commands: each is written once and does not know for whom it works.
 */

import type { CallArguments } from "../shard/execution/shard-call.ts";
import type { LogOp } from "../shard/log-op.ts";
import type { EncodingLimits, Query } from "../shard/query.ts";
import type { Reply } from "../shard/reply.ts";
import type { Consistency, ReplySink, ShardApi } from "../shard/shard-api.ts";
import type { CommandFacts } from "./command-facts.ts";
import type { ReplyForm } from "./replies/reply-forms.ts";

/** Answered exactly once; what comes after that is ignored. As the sink of a door it answers what a shard has said. */
export interface CommandContext extends ReplySink {
  /** The command's name, then its arguments; binary strings. @see database-arguments.ts */
  readonly args: readonly string[];
  readonly spec: CommandFacts;
  readonly door: ShardApi;
  /** The one that it concerns. Its keys have the names that they have there. */
  readonly database: number;
  /** How it wants to read. */
  readonly consistency: Consistency;
  /** One deadline for everything it sets in motion. */
  readonly timeoutMs: number;
  readonly settled: boolean;
  /** Of a command of a script. */
  readonly isScripted?: true;
  /** The settings that OBJECT ENCODING uses. Left out in scripts, which must not depend on the settings of one node. */
  readonly encodingLimits?: EncodingLimits;
  /** So many entries of a stream go at once where it is trimmed approximately; null or left out: a page. */
  readonly trimmedEntries?: number | null;
  /** New lists are compressed but for so many pages at each end; 0 or left out: not at all. */
  readonly compressDepth?: number;

  /** The argument at `index`, which the arity promises to exist. */
  arg(index: number): string;
  /** Sends a query for `key` and answers in `form`. */
  readKey(key: string, query: Query, form: ReplyForm): void;
  /** Sends a command for `key` and answers in `form`. */
  writeKey(key: string, command: LogOp, form: ReplyForm): void;
  /**
   * Does `call`, whose keys are on the shard of `key`, and answers in `form`. If it finds nothing it waits for up to `forMs`; 0: as long as it takes.
   * Only where the door has a `wait`.
   */
  waitForKey(key: string, call: CallArguments, forMs: number, form: ReplyForm): void;
  /** What comes after it concerns `database`; null: a database that there is not, and must not be carried out anywhere. */
  select(database: number | null): void;
  /** Goes on with `step` when others had their turn; a read only if somebody still waits for it. */
  later(step: () => void): void;
  /** In a script: pays for work that is about to be done and that the size of the arguments does not bound. May end the script. */
  charge?(steps: number): void;
  /**
   * The moment, in milliseconds since 1970, at which `key` ends, of which its shard has said since `askedMs` that it has `remainingMs` left.
   */
  momentOf(key: string, remainingMs: number, askedMs: number): number;
  /** `key` ends at `atMs`, as its client has said; its shard has heard of it since `sentMs`. Left out: nobody can ask for that moment. */
  choosesMoment?(key: string, atMs: number, sentMs: number): void;

  /** Answers `value` in `form`. */
  answer(form: ReplyForm, value: Reply): void;
  ok(): void;
  /** Answers an error that the call itself is to blame for. */
  refuse(text: string): void;
  /** Answers the wrong-arity error, naming the command, or `name` for a subcommand. */
  refuseArity(name?: string): void;
  /** Whether `value` may be stored; refuses the call otherwise. */
  valueFits(value: string): boolean;
}
