/** Calls of the typed API that concern several shards at one moment. */
import type { AbortSignalLike } from "../../foundation/base/abort-signal.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import { faultError, promisedReply } from "../../requests/contracts/promised-reply.ts";
import type { RequestApi } from "../../requests/contracts/request-api.ts";
import { ErrorReply, type Reply } from "../../storage/shard/reply.ts";
import type { ReplySink } from "../../storage/shard/shard-api.ts";

/** One query names at most this many keys. */
const QUERY_KEYS_MAX = 1_000;

interface Limits {
  readonly timeoutMs: number;
  readonly signal: AbortSignalLike | undefined;
}

/** Returns the strings of the binary `keys` as they were at one moment. There must be at least one key. */
export async function readSnapshot(
  api: RequestApi,
  keys: readonly string[],
  limits: Limits,
): Promise<Reply[]> {
  const parts: { readonly shard: ShardId; readonly keys: string[]; readonly positions: number[] }[] = [];
  const open = new Map<ShardId, (typeof parts)[number]>();
  for (const [position, key] of keys.entries()) {
    const shard = api.shardOf(key);
    let part = open.get(shard);
    if (part === undefined || part.keys.length === QUERY_KEYS_MAX) {
      part = { shard, keys: [], positions: [] };
      open.set(shard, part);
      parts.push(part);
    }
    part.keys.push(key);
    part.positions.push(position);
  }
  const questions = parts.map(({ shard, keys }) => ({ shard, query: { type: "get-many", keys } }) as const);
  const [only, second] = questions;
  const { timeoutMs, signal } = limits;
  if (only !== undefined && second === undefined) {
    const read = (sink: ReplySink): void => api.read(only.shard, only.query, "linearizable", timeoutMs, sink);
    return [...((await promisedReply(read, signal)) as readonly Reply[])];
  }
  const answers = await allReplies((sink) => api.readAcrossShards(questions, timeoutMs, sink), signal);
  const values = new Array<Reply>(keys.length).fill(null);
  for (const [at, { positions }] of parts.entries())
    for (const [place, position] of positions.entries())
      values[position] = (answers[at] as readonly Reply[])[place] ?? null;
  return values;
}

/** Removes the keys of database 0 from all shards at one moment, and returns their number. */
export async function clearAllShards(api: RequestApi, { timeoutMs, signal }: Limits): Promise<number> {
  const command = { type: "clear-database", database: 0 } as const;
  const steps = api.shardMap.ids.map((shard) => ({ shard, command, query: null }));
  const counts = await allReplies((sink) => api.transact(steps, [], timeoutMs, sink), signal);
  return counts.reduce<number>((all, count) => all + Number(count), 0);
}

async function allReplies(
  ask: (sink: ReplySink) => void,
  signal: AbortSignalLike | undefined,
): Promise<Reply[]> {
  const replies = (await promisedReply(ask, signal)) as Reply[];
  for (const reply of replies) if (reply instanceof ErrorReply) throw faultError(reply);
  return replies;
}
