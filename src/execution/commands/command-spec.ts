/** A command as the server and scripts run it. `defineCommand` makes one from a declaration. */
import type { ArgumentEncoder } from "../../foundation/base/argument-bytes.ts";
import type { ShardCommand } from "../../storage/shard/execution/shard-command.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import type { CommandContext } from "./command-context.ts";
import type { CommandFacts, RequestHandling } from "./command-facts.ts";
import type { ReplyForm } from "./replies/reply-forms.ts";

/** `Context`: a data command needs only a {@link CommandContext}, so scripts can run it too. A command that needs a connection takes a request. */
export interface NodeExecution<Context extends CommandContext> extends RequestHandling {
  /** A function, so that the subcommands can be defined below the command. */
  readonly subcommands?: () => Subcommands<Context>;
  /** Replies through its argument, now or later. The arity and the lengths of the keys have been checked. */
  readonly run: (context: Context) => void;
  /** Puts the usual forms of a frequent command on the byte path. Left out: it always takes `run`. */
  readonly bytes?: ByteCommand | undefined;
}

/** The byte path of a command whose argument 1 is a valid key and whose arity has been checked. A differential test compares it with `run`. */
export interface ByteCommand {
  /** Encodes a log operation for a command with the flag `write`, and otherwise a query. It must decline further keys, unless `hasOnlyKeys` is set. */
  readonly encode: ArgumentEncoder;
  readonly form: ReplyForm;
  /** Replaces `form` if that depends on the arguments. */
  readonly formFor?: (args: readonly string[]) => ReplyForm;
  /** All arguments are keys. The command takes the byte path if they are on one shard. */
  readonly hasOnlyKeys?: true;
  /** Returns the error that `run` would give instead of the large `reply`, or null. */
  readonly refusalOf?: (reply: Reply) => string | null;
  /** The reply is the string of the key, or with `hasOnlyKeys` an array of them. A local replica can copy it from its bytes. */
  readonly readsStrings?: true;
  /** The encoding does not apply while lists are compressed. */
  readonly needsPlainLists?: true;
}

export interface CommandSpec<Context extends CommandContext = CommandContext>
  extends CommandFacts,
    NodeExecution<Context> {
  /** What the state machine executes when `run` has forwarded the request; null for a command that executes on the node. */
  readonly inShard: ShardCommand | null;
}

export interface Subcommand<Context extends CommandContext = CommandContext> {
  /** Arguments including the command and the subcommand; -n means at least n. */
  readonly arity: number;
  /** How to call it, for HELP. */
  readonly usage: string;
  readonly summary: string;
  /** Whether only administrators should have it. Default: as its command. */
  readonly isAdmin?: boolean;
  /** Whether it reads keys, for those who may not. Default: as its command. */
  readonly reads?: boolean;
  /** Whether it changes something, for those who may only read. Default: as its command. */
  readonly writes?: boolean;
  /** Whether it needs memory, so that a node which has none left refuses it. */
  readonly needsMemory?: boolean;
  readonly run: (context: Context) => void;
}

/** By name in lower case. */
export type Subcommands<Context extends CommandContext = CommandContext> = Readonly<
  Record<string, Subcommand<Context>>
>;
