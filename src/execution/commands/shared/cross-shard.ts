/** What a command does on several shards at one moment. */
import type { Query } from "../../../storage/shard/query.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import {
  type KeysQuestion,
  readUnordered,
  type Transact,
  type TransactionStep,
} from "../../../storage/shard/shard-api.ts";
import { extraTimeMs, operationsIn } from "../../../storage/shard/transactions/extra-time.ts";
import type { SingleOp } from "../../../storage/shard/transactions/step.ts";
import type { CommandContext } from "../command-context.ts";
import { replyArray } from "../replies/reply-forms.ts";
import { gather, gatherAll, type KeyWork, mergeUnlessRefused, type ShardPart } from "./scatter-gather.ts";

const STATS: Query = Object.freeze({ type: "stats" });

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
        const steps = parts.map((part) => ({
          shard: part.shard,
          command: commandFor(part),
          query: null,
          ignoresVersion: true,
        }));
        transact(steps, [], timeoutMs + extraTimeFor(parts), sink);
      }),
  };
}

/** Each shard answers a question of its own, and all answers show one moment. Local reads promise less. */
export function reading(
  context: CommandContext,
  queryFor: (part: ShardPart) => KeysQuestion["query"],
): KeyWork {
  const { shardApi, consistency, timeoutMs } = context;
  const { readAcrossShards } = shardApi;
  const isWide = readAcrossShards !== null && consistency === "linearizable";
  return {
    ask: (part, sink) =>
      context.mayOvertake === true
        ? readUnordered(shardApi, part.shard, queryFor(part), "lease", timeoutMs, sink)
        : shardApi.read(part.shard, queryFor(part), consistency, timeoutMs, sink),
    askAll: isWide
      ? (parts, sink) => {
          const questions = parts.map((part) => ({ shard: part.shard, query: queryFor(part) }));
          readAcrossShards.call(shardApi, questions, timeoutMs + extraTimeFor(parts), {
            mayOvertake: context.mayOvertake === true,
            get batching() {
              return context.isPipelined === true ? "at-once" : undefined;
            },
            reply: (value) => sink.reply(value),
            fail: (error) => sink.fail(error),
            onLateRead: () => context.onLateRead?.(),
          });
        }
      : null,
  };
}

function extraTimeFor(parts: readonly ShardPart[]): number {
  return extraTimeMs(
    parts.reduce((sum, { keys }) => sum + keys.length, 0),
    0,
  );
}

/** Commits `steps`, and calls `merge` with their replies unless one is an error. The context must not be part of a script or transaction. */
export function commitSteps(
  context: CommandContext,
  steps: readonly TransactionStep[],
  merge: (replies: readonly Reply[]) => void,
): void {
  const transact = transactOf(context) as Transact;
  gather(
    context,
    [steps],
    (all, sink) => transact(all, [], context.timeoutMs + extraTimeMs(operationsIn(all), 0), sink),
    ([replies = null]) => mergeUnlessRefused(context, replyArray(replies), merge),
  );
}

/** Whether a read of whole shards must make sure that its parts show one moment. In a script or transaction they do, and local reads need not. */
export function needsSnapshot({ shardApi, consistency }: CommandContext): boolean {
  return shardApi.transact !== null && consistency === "linearizable";
}

/**
 * Calls `read` with a function that it calls when its reads of whole shards have ended. That function reports whether no shard has changed
 * meanwhile, so that they show one moment. This locks and writes nothing.
 */
export function readWhileUnchanged(
  context: CommandContext,
  read: (check: (onChecked: (isUnchanged: boolean) => void) => void) => void,
): void {
  const { shardMap } = context.shardApi;
  const revisions = (take: (list: string) => void): void =>
    gatherAll(context, STATS, (stats) => take(stats.map((each) => replyArray(each)[2]).join()));
  revisions((before) =>
    read((onChecked) =>
      revisions((after) => onChecked(after === before && context.shardApi.shardMap === shardMap)),
    ),
  );
}
