/** Finds out whether a script or function has the flag `no-writes`, with which it may run during `CLIENT PAUSE WRITE`. */

import { replyArray } from "../../../execution/commands/replies/reply-forms.ts";
import { readHeader } from "../../../execution/scripts/shebang.ts";
import { type ShardId, shardId } from "../../../foundation/base/ids.ts";
import type { Query } from "../../../storage/shard/query.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { RespServices } from "../resp-services.ts";

export function isReadOnlyScript(source: string): boolean {
  const header = readHeader(source);
  return typeof header !== "string" && header.isReadOnly;
}

/** Asks the shards about the function or SHA-1 `name`. If they do not know it or do not respond, it counts as writing. */
export async function lookUpReadOnly(
  { shardApi, requestTimeoutMs }: RespServices,
  name: string,
  isFunction: boolean,
): Promise<boolean> {
  const read = (shard: ShardId, query: Query): Promise<Reply> =>
    new Promise((reply) =>
      shardApi.read(shard, query, "linearizable", requestTimeoutMs, { reply, fail: () => reply(null) }),
    );
  const wanted = name.toLowerCase();
  if (!isFunction) {
    const query = { type: "script-source", name: wanted, isFunction } as const;
    const sources = await Promise.all(shardApi.shardMap.ids.map((shard) => read(shard, query)));
    return sources.some((source) => typeof source === "string" && isReadOnlyScript(source));
  }
  const libraries = await read(shardId(0), { type: "libraries" });
  return (Array.isArray(libraries) ? libraries : [])
    .flatMap((library) => replyArray(replyArray(library)[2] ?? []).map(replyArray))
    .some(
      ([called, , flags = []]) =>
        String(called).toLowerCase() === wanted && replyArray(flags).includes("no-writes"),
    );
}
