/** One shard behind the real Redis commands, which applies every request as a log entry with the given limits. */

import { SHARD_COMMANDS } from "../../../../src/execution/commands/command-table.ts";
import { LuaScripts } from "../../../../src/execution/scripts/lua-scripts.ts";
import { bootNonce, logIndex, nodeId, shardId } from "../../../../src/foundation/base/ids.ts";
import { CacheMachine } from "../../../../src/storage/shard/cache-machine.ts";
import type { EntryRules } from "../../../../src/storage/shard/current-entry.ts";
import type { LogOp } from "../../../../src/storage/shard/log-op.ts";
import { ErrorReply, type Reply } from "../../../../src/storage/shard/reply.ts";
import { NEWEST_RULES } from "../../../support/entry-rules.ts";
import { sha1 } from "../../../support/script-name.ts";
import { SCRIPT_ORDER } from "../../../support/script-order.ts";

export const MIB = 2 ** 20;

export const call = (...args: readonly string[]) => callWith(args);
export const callWith = (args: readonly string[]) => ({ type: "call", args, atMs: 1 }) as const;
export const setBit = (key: string, bytes: number, bit: 0 | 1 = 1) =>
  ({ type: "set-bit", key, offset: bytes * 8 - 1, bit }) as const;
export const script = (source: string, ...args: readonly string[]) =>
  ({ type: "run-script", source, order: { ...SCRIPT_ORDER, name: sha1(source), args } }) as const;
export const times = <Item>(count: number, item: (at: number) => Item): Item[] =>
  Array.from({ length: count }, (_, at) => item(at));

/** Each command as a step; one that only reads as a query. */
export function steps(commands) {
  return commands.map((command) =>
    command.type === "call" && SHARD_COMMANDS.find(command.args[0])?.flags.includes("readonly")
      ? { command: null, query: command }
      : { command, query: null },
  );
}

export const transaction = (commands) =>
  ({ type: "transaction", steps: steps(commands), conditions: [] }) as const;

/** The text of a refusal; anything else as it is. */
export const outcome = (reply: unknown): unknown =>
  reply instanceof ErrorReply ? reply.text || reply.code : reply;

export class MeteredShard {
  readonly machine = new CacheMachine({}, null, new LuaScripts(() => shardId(0)), SHARD_COMMANDS);
  limits: EntryRules;
  /** Whether long commands are computed before their entry is applied. */
  prepares = false;
  #index = 1;
  #sequence = 0;

  constructor(limits: EntryRules = NEWEST_RULES) {
    this.limits = limits;
    const command = {
      type: "open-session",
      node: nodeId("00000000000000aa"),
      boot: bootNonce("00000000000000bb"),
    } as const;
    this.machine.apply(logIndex(1), 1, [{ session: 0, sequence: 0, lowWater: 0, command }]);
  }

  entry(commands: readonly LogOp[]): unknown[] {
    const lowWater = this.#sequence + 1;
    const sent = commands.map((command) => ({ session: 1, sequence: ++this.#sequence, lowWater, command }));
    const index = logIndex(++this.#index);
    if (this.prepares) this.machine.prepare(index, 1, sent, () => false);
    return this.machine.apply(index, 1, sent, this.limits).map(outcome);
  }

  run(command: LogOp): unknown {
    return this.entry([command])[0];
  }

  /** A read outside of the log, in pieces if it is long. */
  read(args: readonly string[]): unknown {
    const long = this.machine.longAnswer(callWith(args), null);
    let reply = long === null ? (this.machine.query(callWith(args), null) as Reply) : undefined;
    while (reply === undefined) reply = long?.next();
    return outcome(reply);
  }

  set(key: string, value: string): void {
    this.run({
      type: "set",
      key,
      value,
      ttlMs: 0,
      condition: "always",
      expectedVersion: 0,
      returnOld: false,
    });
  }
}
