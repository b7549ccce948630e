/** INFO: what this node and its door can say about themselves, in Redis' sections and names. Every number is measured. */

import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { replyArray, replyNumber, verbatimForm } from "../../../execution/commands/replies/reply-forms.ts";
import { allShards } from "../../../execution/commands/shared/scatter-gather.ts";
import { DATABASES } from "../../../foundation/base/databases.ts";
import type { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { ReplySink } from "../../../storage/shard/shard-api.ts";
import {
  type DatabaseCounts,
  human,
  type InfoSection,
  infoText,
  shardCountOf,
  wantedSections,
} from "../info-text.ts";
import type { Request } from "../request.ts";
import { machineInfo, SUMMED_SECTIONS } from "../workers/machine-info.ts";

/** Longest wait for the shards' key counts: INFO is what people call when something is wrong. */
const COUNT_TIMEOUT_MS = 1_000;
const askedBefore = new WeakSet<Request["client"]>();

export const INFO = defineCommand<Request>({
  name: "info",
  executes: "node",
  arity: -1,
  flags: ["loading", "stale"],
  keys: NO_KEYS,
  family: "server",
  order: "free",
  group: "server",
  categories: ["dangerous"],
  syntax: "[section [section ...]]",
  summary: "Returns information and statistics about the server.",
  differences:
    "Has fewer fields; `db0` and the other databases count the whole cluster. Crema's own fields begin with `crema_`. `evicted_keys`, `expired_keys`, hits and misses cover the replicas on this node, and `master_repl_offset` counts the writes that these applied. `used_memory` has the bytes that count towards `maxmemory`, and its peak is sampled every second. The `instantaneous_` rates cover one to two seconds.",
  run(request) {
    const sections = wantedSections(request.args.slice(1));
    if (!sections.has("keyspace")) {
      reply(request, sections, null);
      return;
    }
    const { shardApi } = request.client.services;
    const shards = shardCountOf(request.client.services);
    if (shards === null) {
      reply(request, sections, "unknown");
      return;
    }
    const query = { type: "expiry-counts" } as const;
    const count = new KeyCount(request, sections, shards);
    for (const shard of allShards(shardApi)) shardApi.read(shard, query, "stale", COUNT_TIMEOUT_MS, count);
  },
});

/** ioredis drops a connection whose first `INFO` has another role than it asked Sentinel for, and does not say which that was. It accepts none. */
function isReadyCheck({ client, args }: Request): boolean {
  const isFirst = !askedBefore.has(client);
  askedBefore.add(client);
  return (
    isFirst &&
    args.length === 1 &&
    client.services.isBehindSentinel &&
    /^io(?:redis|valkey)/.test(client.libraryName)
  );
}

function reply(
  request: Request,
  sections: ReadonlySet<InfoSection>,
  keys: Parameters<typeof infoText>[2],
): void {
  const { services } = request.client;
  const text = infoText(services, sections, keys);
  const own = isReadyCheck(request) ? text.replace("role:master\r\n", "") : text;
  const summed = SUMMED_SECTIONS.filter((section) => sections.has(section));
  if (services.workers === null || summed.length === 0) {
    request.answer(verbatimForm, own);
    return;
  }
  void services.workers.ask("info", summed).then((answers) => {
    const others = answers.map(([, text]) => text);
    request.answer(verbatimForm, machineInfo(own, others, human));
  });
}

/** Adds up the shards' counts as far as they can be had; one that cannot leaves the total unknown. */
class KeyCount implements ReplySink {
  readonly #request: Request;
  readonly #sections: ReadonlySet<InfoSection>;
  readonly #shardMap: ShardMap;
  #left: number;
  /** By database. */
  #keys: DatabaseCounts[] | null;

  constructor(request: Request, sections: ReadonlySet<InfoSection>, shards: number) {
    this.#keys = Array.from({ length: DATABASES }, () => ({ keys: 0, expiring: 0, ttlSumMs: 0 }));
    this.#request = request;
    this.#sections = sections;
    this.#shardMap = request.client.services.shardApi.shardMap;
    this.#left = shards;
  }

  reply(value: Reply): void {
    if (value instanceof ErrorReply) this.#keys = null;
    for (const [database, total] of this.#keys?.entries() ?? []) {
      const [keys = 0, expiring = 0, ttlMs = 0] = replyArray(replyArray(value)[database] ?? []).map(
        replyNumber,
      );
      total.keys += keys;
      total.expiring += expiring;
      total.ttlSumMs += expiring * ttlMs;
    }
    this.#ended();
  }

  fail(_error: CremaError): void {
    this.#keys = null;
    this.#ended();
  }

  #ended(): void {
    if (--this.#left > 0) return;
    // A parent may have counted the keys of its child too.
    const hasMerged = this.#request.client.services.shardApi.shardMap.hasMergedSince(this.#shardMap);
    reply(this.#request, this.#sections, (hasMerged ? null : this.#keys) ?? "unknown");
  }
}
