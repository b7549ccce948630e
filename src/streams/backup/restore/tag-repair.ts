/**
 * Makes tag records and values agree again after a recovery, by the tag indexes. A recovered record gets back the values that other shards
 * have kept. A recovered value that an intact record no longer lists has missed its invalidation, and is removed.
 */

import { parseIndexMember, tagScoreOf } from "../../../foundation/base/computed-keys.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { allTagIndexes } from "../../../foundation/sharding/tag-indexes.ts";
import { faultError } from "../../../requests/contracts/promised-reply.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { ReplySink } from "../../../storage/shard/shard-api.ts";
import type { Attempt } from "./attempt.ts";

const SCAN_COUNT = 256;

export async function repairTags(attempt: Attempt, recovered: ReadonlySet<ShardId>): Promise<void> {
  const { router, options } = attempt.node;
  const { requestTimeoutMs } = options;
  const read = (name: string, key: string, ...rest: string[]) =>
    request((sink) =>
      router.read(
        router.shardOf(key),
        { type: "call", args: [name, key, ...rest] },
        "linearizable",
        requestTimeoutMs,
        sink,
      ),
    );
  const write = (key: string, op: LogOp) =>
    request((sink) => router.write(router.shardOf(key), op, requestTimeoutMs, sink));

  async function repair(member: string): Promise<void> {
    const parsed = parseIndexMember(member);
    if (parsed === null) return;
    const { record, key } = parsed;
    const isRecordRecovered = recovered.has(router.shardOf(record));
    if (!isRecordRecovered && !recovered.has(router.shardOf(key))) return;
    if ((await read("ZSCORE", record, key)) !== null) return;
    if (!isRecordRecovered || !(await register(record, key)))
      await write(key, { type: "delete", keys: [key] });
  }

  /** Adds `key` to a tag record. Returns false if the cluster is full; the value must then be deleted, as it cannot be invalidated. */
  async function register(record: string, key: string): Promise<boolean> {
    try {
      await write(record, {
        type: "call",
        args: ["ZADD", record, tagScoreOf(router.randomU32(), router.randomU32()), key],
      });
      return true;
    } catch (error) {
      if (error instanceof CremaError && error.code === "CREMA_CAPACITY") return false;
      throw error;
    }
  }

  for (const index of allTagIndexes(router.shardMap)) {
    let cursor = "0";
    do {
      const page = await read("ZSCAN", index, cursor, "COUNT", String(SCAN_COUNT));
      if (page instanceof ErrorReply) break;
      const [next, scored] = page as [string, string[]];
      await Promise.all(scored.filter((_, at) => at % 2 === 0).map(repair));
      await attempt.pause();
      cursor = next;
    } while (cursor !== "0");
  }
}

/** Runs a request. Rejects for error replies, except `wrong-type`, which means that the key is a user's own. */
async function request(start: (sink: ReplySink) => void): Promise<Reply> {
  const result = await new Promise<Reply>((reply, fail) => start({ reply, fail }));
  if (result instanceof ErrorReply && result.code !== "wrong-type") throw faultError(result);
  return result;
}
