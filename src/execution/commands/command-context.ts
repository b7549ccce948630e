/**
 * What a command that executes on the node runs with: its arguments, access to the shards, and its reply. A client's request implements it, and
 * so does a command of a script, so each command is written once.
 */

import type { ShardId } from "../../foundation/base/ids.ts";
import type { CommandInvocation } from "../../storage/shard/execution/shard-context.ts";
import type { LogOp } from "../../storage/shard/log-op.ts";
import type { EncodingLimits, Query } from "../../storage/shard/query.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import type { Consistency, ReplySink, ShardApi } from "../../storage/shard/shard-api.ts";
import type { StringValue } from "../../storage/store/value-table.ts";
import type { CommandFacts } from "./command-facts.ts";
import type { ReplyForm } from "./replies/reply-forms.ts";

/** Only the first reply counts. As a `ReplySink` it passes the reply of a shard on to the client. */
export interface CommandContext extends ReplySink {
  /** The command's name, then its arguments; binary strings. @see database-arguments.ts */
  readonly args: readonly string[];
  readonly spec: CommandFacts;
  readonly shardApi: ShardApi;
  /** The selected database. Keys in `args` already carry its prefix. */
  readonly database: number;
  /** The consistency of its reads. */
  readonly consistency: Consistency;
  /** One deadline for everything it sets in motion. */
  readonly timeoutMs: number;
  readonly settled: boolean;
  /** Set if a script runs the command. */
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
  /** The same for a shard that is known, which may be `ANY_SHARD`. */
  readOn(shard: ShardId, query: Query, form: ReplyForm): void;
  /** Whether its reads may be confirmed by a `lease` now. */
  readonly mayOvertake?: boolean;
  /** Whether other requests of the same connection are unanswered. */
  readonly isPipelined?: boolean;
  writeOn(shard: ShardId, command: LogOp, form: ReplyForm): void;
  /**
   * Executes `invocation`, whose keys are on `shard`, and answers in `form`. If it finds nothing it waits for up to `forMs`; 0: as long as it takes.
   * Requires `shardApi.wait`.
   */
  waitOn(shard: ShardId, invocation: CommandInvocation, forMs: number, form: ReplyForm): void;
  /** What comes after it concerns `database`; null: a database that there is not, and must not be carried out anywhere. */
  select(database: number | null): void;
  /** Goes on with `step` when others had their turn; a read only if somebody still waits for it. */
  later(step: () => void): void;
  /**
   * Makes later requests of the connection on the same keys wait for this write command, because it reads first or sends its write later.
   * Must be called before `run` returns. {@link readOn} and {@link later} imply it.
   */
  holdKeys?(): void;
  /** Selects the keys that SCAN returns to a cluster client. Left out, or null: all. */
  scanFilter?(isFirstPage: boolean): ((key: string) => boolean) | null;
  /** In a script: pays for work that is about to be done and that the size of the arguments does not bound. May end the script. */
  charge?(steps: number): void;
  /**
   * The moment, in milliseconds since 1970, at which `key` ends, of which its shard has said since `askedMs` that it has `remainingMs` left.
   */
  momentOf(key: string, remainingMs: number, askedMs: number): number;

  /** Answers `value` in `form`. */
  answer(form: ReplyForm, value: Reply): void;
  ok(): void;
  /** Replies with an error that the request caused. */
  refuse(text: string): void;
  /** Answers the wrong-arity error, naming the command, or `name` for a subcommand. */
  refuseArity(name?: string): void;
  /** Whether `value` may be stored; replies with an error otherwise. */
  valueFits(value: StringValue): boolean;
  /** An argument that may be a long string. @see CommandFacts.takesLongValue */
  valueArg(index: number): StringValue;
}
