import { bytesInSortedSet } from "../../store/collections/sorted-set.ts";
import { overheadOf } from "../../store/memory-cost.ts";
import { bytesOf, type StoredValue } from "../../store/value-table.ts";
import { setKind } from "../../store/values/set.ts";
import { NO_EVENTS } from "../effects/key-events.ts";
import { carryInvocation, readCall, writeArguments } from "../execution/command-codec.ts";
import { keyPositions } from "../execution/command-metadata.ts";
import { checkedCommand, type ShardCommands } from "../execution/command-table.ts";
import { effortOf } from "../execution/effort.ts";
import { argumentCountOf, nameOfCall } from "../execution/encoded-call.ts";
import { runCall } from "../execution/run-command.ts";
import type { MadeValue, ShardCommand } from "../execution/shard-command.ts";
import type { CommandInvocation } from "../execution/shard-context.ts";
import { growthOfValue, NO_GROWTH } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { ErrorReply } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import { rewrittenBytes } from "../string-values.ts";

/**
 * One of Redis' commands on collections, with its own arguments, name first. Reply: as it declares, or a fault.
 */
export interface CallOp extends CommandInvocation {
  readonly type: "call";
  /** The command that `args` name, if the caller has looked it up and checked its arity. Scripts set it, and it is never encoded. */
  readonly resolved?: ShardCommand;
}

export const CALL = 30;
/** What a new collection takes at most besides its members. */
const COLLECTION_BYTES = 500;
/** What a text takes besides itself, with its share of a page. */
const TEXT_BYTES = 6;
/** What a member takes in a sorted set more than twice what it takes in a plain one. */
const ORDERED_BYTES = 16;
/** To change a member takes as long as to copy so many bytes. */
const REWRITTEN_BYTES = 512;
/** Likewise in a sorted set, which has two places for it. In one of millions neither is in the processor's cache. */
const REORDERED_BYTES = 2_048;
/** Likewise for a member that is only told. */
const EFFORT_BYTES = 128;

export const callOp: LogOpSpec<CallOp> = {
  type: "call",
  tags: [CALL],
  applied: "once",
  changes: "named-keys",
  write(writer, op) {
    writer.u8(CALL);
    writeArguments(writer, op);
  },
  read: readCall,
  carry: ({ args }, payload, commands) => carryInvocation(args, payload, commands),
  mayGrow,
  /** At most: who gives a member another value may add less. */
  growth(shard, op) {
    const { args } = op;
    const spec = shard.commands.find(args[0] ?? "");
    if (spec === undefined || !mayGrow(op, shard.commands)) return NO_GROWTH;
    const made = madeBy(shard, args);
    if (made !== undefined) return growthOfValue(shard, made.key, made.bytes);
    let bytes = 0;
    let entries = 0;
    const isInOrder = isOrdered(spec);
    // Behind the name and a key.
    for (let at = 2; at < args.length; at++) {
      const arg = args[at] as string;
      bytes += isInOrder ? bytesInSortedSet(arg) : arg.length + TEXT_BYTES;
    }
    for (const at of keyPositions(spec, args)) {
      const key = args[at] as string;
      const entry = shard.keyspace.get(key);
      if (entry !== undefined && spec.copies) bytes += copiedBytes(entry.value, isInOrder);
      if (entry !== undefined) continue;
      bytes += COLLECTION_BYTES + overheadOf(shard.costs, key);
      entries++;
    }
    return { bytes, entries };
  },
  /** Each member that it names means to write the texts around it anew. A long call has much more, and so an entry of its own. */
  rewrites(shard, call) {
    const spec = call.resolved ?? shard.commands.find(nameOfCall(call));
    const made = spec?.makes === undefined ? undefined : madeBy(shard, call.args);
    if (made !== undefined) return made.isEdit ? rewrittenBytes(shard, made.key, made.bytes) : made.bytes;
    const bytes = isOrdered(spec) ? REORDERED_BYTES : REWRITTEN_BYTES;
    return (
      argumentCountOf(call) * bytes + (spec?.effort === undefined ? 0 : effortOf(shard, call) * EFFORT_BYTES)
    );
  },
  notifies: NO_EVENTS,
  replicates: ({ args }, reply, after) => {
    const spec = after.shard.commands.find(args[0] ?? "");
    return spec?.replicates(args, reply, after, spec) ?? null;
  },
  apply(shard, op) {
    const spec = op.resolved ?? checkedCommand(shard.commands, op);
    return spec instanceof ErrorReply ? spec : runCall(shard, spec, op, true);
  },
};

/** Whether it is about members with scores or expiries. */
function isOrdered(spec: ShardCommand | undefined): boolean {
  return spec?.group === "sorted-set" || spec?.group === "geo" || spec?.name === "hsetex";
}

/** What a result with all members of `value` takes. */
function copiedBytes(value: StoredValue, isInOrder: boolean): number {
  const bytes = bytesOf(value);
  return isInOrder && setKind.is(value) ? 2 * bytes + ORDERED_BYTES * setKind.sizeOf(value) : bytes;
}

function madeBy(shard: ShardState, args: readonly string[]): MadeValue | undefined {
  const spec = checkedCommand(shard.commands, { args });
  return spec instanceof ErrorReply ? undefined : spec.makes?.(shard, args);
}

function mayGrow({ args }: CallOp, commands: ShardCommands): boolean {
  return commands.find(args[0] ?? "")?.flags.includes("denyoom") ?? false;
}
