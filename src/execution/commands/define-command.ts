/**
 * The declaration of a Redis command. It is the only place that describes the command: export it from `all-commands.ts` and the server, scripts,
 * transactions, access control, notifications, replication, the fuzzer and the reference all know it. See "Add a Redis command" in CONTRIBUTING.md.
 */
import type { KeyAccess } from "../../foundation/base/categories.ts";
import type {
  CommandDescription,
  CommandFlag,
  FindPositions,
  KeyFlagsSpec,
  KeyLayout,
} from "../../storage/shard/execution/command-metadata.ts";
import {
  READ_ONLY_EFFECTS,
  type ShardExecution,
  type WriteEffects,
} from "../../storage/shard/execution/shard-command.ts";
import type { CommandContext } from "./command-context.ts";
import type { CommandSpec, NodeExecution } from "./command-spec.ts";
import { forwardedToShard } from "./forwarding.ts";
import { withOneShape } from "./spec-shape.ts";

/** Where the keys are among the arguments, and what the command does with them. */
export type Keys = {
  readonly flags: KeyFlagsSpec;
  /** Replaces the permission that follows from `flags`. */
  readonly access?: KeyAccess;
} & (
  | {
      readonly first: number;
      /** The position of the last key. A negative position counts from the end. */
      readonly last: number;
      /** The distance between two key positions. Default: 1. */
      readonly step?: number;
      /** Finds all keys, if options can add some. */
      readonly find?: FindPositions;
    }
  | { readonly first?: never; readonly last?: never; readonly step?: never; readonly find: FindPositions }
);

export const NO_KEYS = null;

/** The first argument is the only key. */
export function oneKey(flags: KeyFlagsSpec): Keys {
  return { first: 1, last: 1, flags };
}

/** A command that runs on the node that received the request, and reaches data through typed log operations and queries. */
interface NodeDeclaration<Context extends CommandContext> extends CommandDescription, NodeExecution<Context> {
  readonly executes: "node";
  readonly keys: Keys | typeof NO_KEYS;
}

/** A command that runs inside the state machine. The log carries its arguments, so every replica must know it. */
interface ShardDeclaration extends CommandDescription, ShardExecution {
  readonly executes: "shard";
  readonly keys: Keys;
}

type ShardFlag = Extract<CommandFlag, "blocking" | "denyoom" | "fast">;

interface ShardRead extends ShardDeclaration {
  readonly flags: readonly ["readonly", ...ShardFlag[]];
  readonly notifies?: never;
  readonly replicates?: never;
}

interface ShardWrite extends ShardDeclaration, WriteEffects {
  readonly flags: readonly ["write", ...ShardFlag[]];
}

export type CommandDeclaration<Context extends CommandContext = CommandContext> =
  NodeDeclaration<Context> | ShardRead | ShardWrite;

/** Builds a command's specification. Only a command that needs a connection specifies `Context`, the argument of its `run`. */
export function defineCommand<Context extends CommandContext = CommandContext>(
  declaration: CommandDeclaration<Context>,
): CommandSpec<Context> {
  if (declaration.executes === "node") {
    const { executes: _, keys, ...fields } = declaration;
    return withOneShape({ ...fields, ...layoutOf(keys), inShard: null });
  }
  const { executes: _, keys, ...fields } = declaration;
  const { notifies, replicates } = declaration.notifies === undefined ? READ_ONLY_EFFECTS : declaration;
  return withOneShape(forwardedToShard(withOneShape({ ...fields, ...layoutOf(keys), notifies, replicates })));
}

function layoutOf(keys: Keys | null): KeyLayout {
  return {
    firstKey: keys?.first ?? 0,
    lastKey: keys?.last ?? 0,
    keyStep: keys?.first === undefined ? 0 : (keys.step ?? 1),
    findKeys: keys?.find,
    keyFlags: keys?.flags ?? null,
    keyAccess: keys?.access,
  };
}
