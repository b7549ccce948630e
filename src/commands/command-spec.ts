/** A command: what it says about itself, and what it does. One spec per command, in `commands/`. */
import type { CommandContext } from "./command-context.ts";
import type { CommandFacts } from "./command-facts.ts";

/**
 * `Caller`: what it runs against. A command about data needs no more than a {@link CommandContext}, so that it also works where there is no connection;
 * one about its connection needs a request of one.
 */
export interface CommandSpec<Caller extends CommandContext = CommandContext> extends CommandFacts {
  /** Of a family of commands. A function, for they stand below what names them. */
  readonly subcommands?: () => Subcommands<Caller>;
  /** Answers `call` now or later, through the call itself. The arity has been checked, and keys have a legal length. */
  readonly run: (call: Caller) => void;
}

export interface Subcommand<Caller extends CommandContext = CommandContext> {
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
  readonly run: (call: Caller) => void;
}

/** By name in lower case. */
export type Subcommands<Caller extends CommandContext = CommandContext> = Readonly<
  Record<string, Subcommand<Caller>>
>;

/** A command that touches exactly one key, its first argument. */
export function singleKeySpec(
  spec: Pick<
    CommandSpec,
    "name" | "arity" | "flags" | "group" | "categories" | "keyAccess" | "syntax" | "summary" | "since" | "run"
  >,
): CommandSpec {
  return {
    ...spec,
    firstKey: 1,
    lastKey: 1,
    keyStep: 1,
    family: spec.flags.includes("write") ? "write" : "read",
    order: "keys",
  };
}

/** A command that touches no key. */
export function keylessSpec<Caller extends CommandContext = CommandContext>(
  spec: Omit<CommandSpec<Caller>, "firstKey" | "lastKey" | "keyStep">,
): CommandSpec<Caller> {
  return { ...spec, firstKey: 0, lastKey: 0, keyStep: 0 };
}
