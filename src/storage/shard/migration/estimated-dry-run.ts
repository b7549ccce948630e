/**
 * Checks one shard's part of a cross-shard transaction in cluster versions before `STORED_SINCE.completeRollback`. A part runs on copies
 * of its keys if an estimate of its bytes says that it may exceed a limit.
 */

import { plainBytesOf } from "../../store/value-table.ts";
import { copyOfKey } from "../cross-shard/key-copy.ts";
import { createScratch, loadCopy } from "../cross-shard/scratch.ts";
import { checkedCommand } from "../execution/command-table.ts";
import { priceOf } from "../execution/run-command.ts";
import { ShardContext } from "../execution/shard-context.ts";
import { amplifies } from "../metering/amplifiers.ts";
import { isLimitReply } from "../metering/limit-replies.ts";
import { ErrorReply, type Reply } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import { isBounded } from "../transactions/journaling.ts";
import { carryStep, keysOfSteps, runSteps, type Step } from "../transactions/step.ts";

/** Steps that handle at most this many bytes in total cannot exceed a limit, so they need no dry run. */
const HARMLESS_BYTES_MAX = 4 * 1024 * 1024;
const BYTES_PER_PRICED_STEP = 64;

/**
 * Returns the error of the first limit that `steps` would exceed, or null. Steps that follow a write to the whole shard are not
 * examined.
 */
export function exceededLimitOnCopies(shard: ShardState, steps: readonly Step[]): Reply {
  if (!mayExceedLimit(shard, steps)) return null;
  const { commands, runner, keyspace, entry } = shard;
  const nowMs = shard.epochMs + Math.floor(shard.machineTimeMs);
  const scratch = createScratch(
    { commands, runner, onProgress: shard.options.onProgress },
    nowMs,
    entry.rules.version,
  );
  const keyed: Step[] = [];
  for (const step of steps) {
    const keys = keysOfSteps([step], commands);
    if (keys === null && step.command !== null) break;
    if (keys !== null) keyed.push(step);
    for (const key of keys ?? [])
      if (!scratch.keyspace.has(key)) loadCopy(scratch, key, copyOfKey(shard, key, null));
  }
  scratch.beginEntry({
    ...entry.rules,
    bytesMax: entry.rules.bytesMax - shard.accountedBytes + scratch.accountedBytes,
    keysMax: entry.rules.keysMax - keyspace.size + scratch.keyspace.size,
  });
  return runSteps(scratch, keyed, 0).find((reply) => isLimitReply(reply, entry)) ?? null;
}

function mayExceedLimit(shard: ShardState, steps: readonly Step[]): boolean {
  if (steps.every(isBounded)) return false;
  /** The estimated size of each key, which is its stored size plus the bytes that earlier steps have written to it. */
  const sizes = new Map<string, number>();
  let handledBytes = 0;
  for (const step of steps) {
    if (step.command !== null && amplifies(step.command, shard.commands)) return true;
    const keys: string[] = [];
    let sentBytes = 0;
    const value = ({ length }: string): void => {
      sentBytes += length;
    };
    carryStep(step, { key: (key) => keys.push(key), value }, shard.commands);
    const isCounted = !isBounded(step);
    for (const key of keys) {
      const bytes = sentBytes + (sizes.get(key) ?? storedBytesOf(shard, key));
      sizes.set(key, bytes);
      if (isCounted) handledBytes += bytes;
    }
    if (isCounted) handledBytes += priceOfCall(shard, step) * BYTES_PER_PRICED_STEP;
    if (handledBytes > HARMLESS_BYTES_MAX) return true;
  }
  return false;
}

function storedBytesOf({ keyspace }: ShardState, key: string): number {
  const entry = keyspace.get(key);
  return entry === undefined ? 0 : entry.isString ? entry.valueBytes : plainBytesOf(entry.value);
}

function priceOfCall(shard: ShardState, { command, query }: Step): number {
  const call = command ?? query;
  if (call?.type !== "call") return 0;
  const spec = checkedCommand(shard.commands, call);
  return spec instanceof ErrorReply ? 0 : priceOf(spec, new ShardContext(shard, call, false));
}
