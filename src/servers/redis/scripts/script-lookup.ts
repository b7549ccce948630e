/**
 * EVAL stores a script only on the shard where it starts, so that generated scripts stay cheap. A node that is asked for a SHA-1 that it does
 * not know looks for it on all shards, and copies it to the others. A failure here costs only a NOSCRIPT, which clients handle.
 */
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { Request } from "../request.ts";
import type { RespServices } from "../resp-services.ts";

/** The timeout per shard. A shard without a leader must not hold up scripts for the others. */
const TIMEOUT_MS = 500;

/** Calls `proceed` when the scripts called `names` are on all shards, as far as any has them; at once if none needs a lookup. */
export function withScripts(request: Request, names: readonly string[], proceed: () => void): void {
  const { services } = request.client;
  const unknown = names.filter((name) => services.scripts.needsLookup(name));
  if (unknown.length === 0) {
    proceed();
    return;
  }
  const deadlineMs = services.clock.nowMs() + request.timeoutMs;
  const copyAll = async (): Promise<void> => {
    for (const name of new Set(unknown))
      if (services.clock.nowMs() < deadlineMs) await copyScript(services, name.toLowerCase());
  };
  copyAll()
    .then(proceed)
    .catch((error: unknown) => request.threw(error));
}

/** Stores a script on `shard`. Never rejects. */
export function storeScript(
  { shardApi }: RespServices,
  shard: ShardId,
  name: string,
  source: string,
): Promise<unknown> {
  return new Promise((resolve) =>
    shardApi.write(shard, { type: "load-script", name, source }, TIMEOUT_MS, {
      reply: resolve,
      fail: resolve,
    }),
  );
}

async function copyScript(services: RespServices, name: string): Promise<void> {
  const { shardApi, scripts } = services;
  const shards = shardApi.shardMap.ids;
  const query = { type: "script-source", name, isFunction: false } as const;
  const sources = await Promise.all(
    shards.map(
      (shard) =>
        new Promise<Reply>((reply) =>
          shardApi.read(shard, query, "linearizable", TIMEOUT_MS, { reply, fail: () => reply(null) }),
        ),
    ),
  );
  const source = sources.find((found) => typeof found === "string");
  if (source === undefined) return;
  const lacking = shards.filter((_, at) => sources[at] !== source);
  await Promise.all(lacking.map((shard) => storeScript(services, shard, name, source)));
  scripts.noteCopied(name);
}
