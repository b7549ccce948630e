/** What a command does on several shards at one moment. */
import { SINCE } from "../../base/cluster-version.ts";
import type { KeysQuestion, Transact } from "../../shard/shard-api.ts";
import type { SingleOp } from "../../shard/transactions/step.ts";
import type { CommandContext } from "../command-context.ts";
import type { KeyWork, ShardPart } from "./scatter-gather.ts";

/**
 * How `call` has several shards do something at one moment. null: it cannot, because it is part of a transaction itself, or members of the cluster
 * run an older release.
 */
export function transactOf({ door }: CommandContext): Transact | null {
  const { transact } = door;
  if (transact === null || !door.allows(SINCE.transactions)) return null;
  return (steps, conditions, timeoutMs, sink) => transact.call(door, steps, conditions, timeoutMs, sink);
}

/** Each shard carries out its own command: all of them, or none. */
export function writing(call: CommandContext, commandFor: (part: ShardPart) => SingleOp): KeyWork {
  const { door, timeoutMs } = call;
  const transact = transactOf(call);
  return {
    ask: (part, sink) => door.write(part.shard, commandFor(part), timeoutMs, sink),
    askAll:
      transact &&
      ((parts, sink) => {
        const steps = parts.map((part) => ({ shard: part.shard, command: commandFor(part), query: null }));
        transact(steps, [], timeoutMs, sink);
      }),
  };
}

/** Each shard answers a question of its own, and no answer shows a transaction that another one does not show. Local reads promise less. */
export function reading(call: CommandContext, queryFor: (part: ShardPart) => KeysQuestion["query"]): KeyWork {
  const { door, consistency, timeoutMs } = call;
  const { readAcrossShards } = door;
  const isWide =
    readAcrossShards !== null && consistency === "linearizable" && door.allows(SINCE.transactions);
  return {
    ask: (part, sink) => door.read(part.shard, queryFor(part), consistency, timeoutMs, sink),
    askAll: isWide
      ? (parts, sink) => {
          const questions = parts.map((part) => ({ shard: part.shard, query: queryFor(part) }));
          readAcrossShards.call(door, questions, timeoutMs, sink);
        }
      : null,
  };
}
