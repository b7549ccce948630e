/** What a command does on several shards at one moment. */
import type { KeysQuestion, Transact } from "../../../storage/shard/shard-api.ts";
import type { SingleOp } from "../../../storage/shard/transactions/step.ts";
import type { CommandContext } from "../command-context.ts";
import type { KeyWork, ShardPart } from "./scatter-gather.ts";

/** How `context` has several shards do something at one moment. null: it is part of a script or transaction itself. */
export function transactOf({ shardApi }: CommandContext): Transact | null {
  const { transact } = shardApi;
  if (transact === null) return null;
  return (steps, conditions, timeoutMs, sink) => transact.call(shardApi, steps, conditions, timeoutMs, sink);
}

/** Each shard carries out its own command: all of them, or none. */
export function writing(context: CommandContext, commandFor: (part: ShardPart) => SingleOp): KeyWork {
  const { shardApi, timeoutMs } = context;
  const transact = transactOf(context);
  return {
    ask: (part, sink) => shardApi.write(part.shard, commandFor(part), timeoutMs, sink),
    askAll:
      transact &&
      ((parts, sink) => {
        const steps = parts.map((part) => ({ shard: part.shard, command: commandFor(part), query: null }));
        transact(steps, [], timeoutMs, sink);
      }),
  };
}

/** Each shard answers a question of its own, and no answer shows a transaction that another one does not show. Local reads promise less. */
export function reading(
  context: CommandContext,
  queryFor: (part: ShardPart) => KeysQuestion["query"],
): KeyWork {
  const { shardApi, consistency, timeoutMs } = context;
  const { readAcrossShards } = shardApi;
  const isWide = readAcrossShards !== null && consistency === "linearizable";
  return {
    ask: (part, sink) => {
      const query = queryFor(part);
      const reply =
        context.mayOvertake === true ? shardApi.readLeased?.(part.shard, query, false) : undefined;
      if (reply === undefined) shardApi.read(part.shard, query, consistency, timeoutMs, sink);
      else sink.reply(reply);
    },
    askAll: isWide
      ? (parts, sink) => {
          const questions = parts.map((part) => ({ shard: part.shard, query: queryFor(part) }));
          readAcrossShards.call(shardApi, questions, timeoutMs, {
            mayOvertake: context.mayOvertake === true,
            reply: (value) => sink.reply(value),
            fail: (error) => sink.fail(error),
            onLateRead: () => context.onLateRead?.(),
          });
        }
      : null,
  };
}
