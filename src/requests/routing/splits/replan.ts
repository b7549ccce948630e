/** Reroutes requests that were routed with an outdated shard count, and merges the replies of several shards into one. */

import { ANY_SHARD, type ShardId, shardId } from "../../../foundation/base/ids.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import { heirsOf } from "../../../foundation/sharding/shard-tree.ts";
import type { Job } from "../../../storage/shard/cross-shard/trial.ts";
import type { ShardCommands } from "../../../storage/shard/execution/command-table.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import { logOpSpec } from "../../../storage/shard/log-op-table.ts";
import type { Query } from "../../../storage/shard/query.ts";
import { querySpec } from "../../../storage/shard/query-table.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { TransactionStep } from "../../../storage/shard/shard-api.ts";
import { ownerAfterSplit } from "../../../storage/shard/split/split-routing.ts";
import { isScript } from "../../../storage/shard/transactions/step.ts";

/** A request and its target shard. Exactly one of `command` and `query` is set. */
export interface Addressed {
  readonly shard: ShardId;
  readonly command: LogOp | null;
  readonly query: Query | null;
}

export type Merge = (replies: readonly Reply[]) => Reply;

export interface Plan<Request extends Addressed> {
  /** The rerouted requests. A request whose keys are on several shards has `ANY_SHARD`. */
  readonly requests: readonly Request[];
  readonly merge: Merge;
}

const first: Merge = ([reply = null]) => reply;
const sum: Merge = (replies) => replies.reduce<number>((total, reply) => total + Number(reply), 0);
const concat: Merge = (replies) => (replies as readonly (readonly Reply[])[]).flat();
const max: Merge = (replies) => Math.max(...replies.map(Number));
const min: Merge = (replies) => Math.min(...replies.map(Number));

/** Merges lists by position. The last of `merges` serves all further positions. */
function columns(...merges: readonly Merge[]): Merge {
  return (replies) => {
    const rows = replies as readonly (readonly Reply[])[];
    const mergeAt = (at: number): Merge => merges[Math.min(at, merges.length - 1)] ?? first;
    return (rows[0] ?? []).map((_, at) => mergeAt(at)(rows.map((row) => row[at] ?? null)));
  };
}

/**
 * The merge functions of the keyless requests that concern a whole shard. All others without keys stay with their shard: a scan,
 * for example, reaches the children next.
 */
const MERGES: Readonly<Partial<Record<LogOp["type"] | Query["type"], Merge>>> = {
  clear: sum,
  "clear-all": sum,
  "clear-database": sum,
  "swap-databases": first,
  "load-script": first,
  "forget-scripts": first,
  "change-libraries": first,
  "raise-counters": first,
  "renew-lock": max,
  "release-lock": max,
  "renew-lease": min,
  "end-lease": sum,
  count: sum,
  "key-counts": columns(sum),
  "expiry-counts": columns(columns(sum, sum, max)),
  keys: concat,
  stats: columns(sum, sum, max, max, sum),
};

/** How to merge the replies to a request that concerns its whole shard; undefined for any other. */
export function mergeOf({ command, query }: Omit<Addressed, "shard">): Merge | undefined {
  const request = command ?? (query?.type === "of-database" ? query.query : query);
  return request === null ? undefined : MERGES[request.type];
}

/** Reroutes `request`, which was routed with `formerCount` shards. If `formerCount` is 0, only its keys decide. */
export function replan<Request extends Addressed>(
  request: Request,
  formerCount: number,
  map: ShardMap,
  commands: ShardCommands,
): Plan<Request> {
  // The copies of cross-shard execution have versions and absence marks of their own.
  const isOfWatch = request.query?.type === "versions" || request.command?.type === "mark-absent";
  const divided = isOfWatch ? divide(request, formerCount, map) : null;
  if (divided !== null) return divided;
  const merge = mergeOf(request);
  if (merge === undefined)
    return { requests: [readdress(request, formerCount, map, commands)], merge: first };
  const heirs = heirsOf(
    shardId(request.shard % map.count),
    Math.min(formerCount || map.count, map.count),
    map.count,
  );
  return {
    requests: heirs.map((shard) => ({ ...request, shard })),
    merge: unlessRefused(merge),
  };
}

function unlessRefused(merge: Merge): Merge {
  return (replies) => replies.find((reply) => reply instanceof ErrorReply) ?? merge(replies);
}

/** Divides `request` into one per run of consecutive keys on one shard. Returns null unless its keys are independent. */
function divide<Request extends Addressed>(
  request: Request,
  formerCount: number,
  map: ShardMap,
): Plan<Request> | null {
  const { command, query } = request;
  const inRuns = (
    keys: readonly string[],
    merge: Merge,
    slice: (start: number, end: number) => Partial<Addressed>,
  ): Plan<Request> | null => {
    const shards = keys.map((key) => ownerAfterSplit(map, request.shard, key, formerCount));
    const starts = [...shards.keys()].filter((at) => shards[at] !== shards[at - 1]);
    const requests = starts.map((start, run) => ({
      ...request,
      ...slice(start, starts[run + 1] ?? keys.length),
      shard: shards[start] as ShardId,
    }));
    return requests.length === 0 ? null : { requests, merge: unlessRefused(merge) };
  };
  if (query?.type === "versions" || query?.type === "get-many" || query?.type === "exists")
    return inRuns(query.keys, query.type === "exists" ? sum : concat, (...range) => ({
      query: { ...query, keys: query.keys.slice(...range) },
    }));
  if (command?.type === "delete" || command?.type === "mark-absent")
    return inRuns(command.keys, command.type === "delete" ? sum : concat, (...range) => ({
      command: { ...command, keys: command.keys.slice(...range) },
    }));
  if (command?.type !== "set-many" || command.onlyIfAllAbsent) return null;
  const keys = command.pairs.map(([key]) => key);
  return inRuns(keys, first, (...range) => ({
    command: { ...command, pairs: command.pairs.slice(...range) },
  }));
}

/** Returns `request` addressed to the shard that now owns its keys. */
function readdress<Request extends Addressed>(
  request: Request,
  formerCount: number,
  map: ShardMap,
  commands: ShardCommands,
): Request {
  const { command } = request;
  const shard = request.shard === ANY_SHARD ? ANY_SHARD : ownerOf(request, map, commands, formerCount);
  if (command?.type === "run-script" || command?.type === "call-function") {
    const { order } = command;
    const own =
      order.keys[0] === undefined
        ? order.shard % map.count
        : ownerAfterSplit(map, order.shard as ShardId, order.keys[0]);
    const moved = { ...command, order: { ...order, ...map.layout, shard: own } };
    return { ...request, command: moved, shard };
  }
  return { ...request, shard };
}

/** Reroutes a transaction's steps with {@link replan}. `merge` takes the replies of its new steps, and returns those of the former ones. */
export function replanJob(
  { steps, conditions }: Job,
  formerCount: number,
  map: ShardMap,
  commands: ShardCommands,
): { readonly job: Job; readonly merge: Merge } {
  const plans = withoutRevisions(
    steps.map((step) => {
      // A transaction on whole shards has the same step for the parent of a merged one.
      const merge = step.shard !== ANY_SHARD && step.shard >= map.count ? mergeOf(step) : undefined;
      if (merge !== undefined) return { requests: [], merge };
      // Cross-shard execution is slower, cannot run SWAPDB or FUNCTION, and is not available to clients.
      const divided = step.shard !== ANY_SHARD ? divide(step, formerCount, map) : null;
      return divided ?? replan<TransactionStep>(step, formerCount, map, commands);
    }),
  );
  return {
    job: {
      steps: plans.flatMap(({ requests }) => requests),
      conditions: conditions.map((each) => ({
        ...each,
        shard: ownerAfterSplit(map, each.shard, each.key, formerCount),
      })),
    },
    merge(replies) {
      let end = 0;
      return plans.map(({ requests, merge }) => {
        end += requests.length;
        return merge(replies.slice(end - requests.length, end));
      });
    },
  };
}

/** Removes the `stats` steps, which then reply null, if the transaction may need cross-shard execution, which has no revisions. */
function withoutRevisions(plans: readonly Plan<TransactionStep>[]): readonly Plan<TransactionStep>[] {
  const maySpread = (step: TransactionStep): boolean => step.shard === ANY_SHARD || isScript(step);
  if (!plans.some(({ requests }) => requests.some(maySpread))) return plans;
  return plans.map((plan) =>
    plan.requests[0]?.query?.type === "stats" ? { requests: [], merge: first } : plan,
  );
}

/** Returns the request's shard or the descendant that owns all its keys, or `ANY_SHARD` if the keys may be on several shards. */
export function ownerOf(
  { shard, command, query }: Addressed,
  map: ShardMap,
  commands: ShardCommands,
  formerCount = 0,
): ShardId {
  const owners = ownersOf({ shard, command, query }, map, commands, formerCount);
  const called = command ?? query;
  const patterns =
    called?.type === "call" ? commands.find(called.args[0] ?? "")?.findPatterns?.(called.args) : [];
  const [owner = shardId(shard % map.count)] = owners;
  return owners.size > 1 || (patterns?.length ?? 0) > 0 ? ANY_SHARD : owner;
}

/** The shards among the request's own and its descendants that have the keys which it names. */
export function ownersOf(
  { shard, command, query }: Addressed,
  map: ShardMap,
  commands: ShardCommands,
  formerCount = 0,
): ReadonlySet<ShardId> {
  const owners = new Set<ShardId>();
  const payload = {
    key: (key: string) => void owners.add(ownerAfterSplit(map, shard, key, formerCount)),
    value: () => {},
  };
  if (command?.type === "acquire-lock") payload.key(command.name);
  else if (command !== null) logOpSpec(command).carry(command, payload, commands);
  else if (query !== null) querySpec(query).carry(query, payload, commands);
  return owners;
}
