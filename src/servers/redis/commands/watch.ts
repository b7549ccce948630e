/** WATCH and UNWATCH: keys that must not change before EXEC, or it carries out nothing. */

import { KEYS_AT_ONCE_MAX, keysOf } from "../../../execution/commands/command-facts.ts";
import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { replyArray, replyNumber } from "../../../execution/commands/replies/reply-forms.ts";
import { SEE_TRANSACTIONS } from "../../../execution/commands/shared/differences.ts";
import { gatherByKey } from "../../../execution/commands/shared/scatter-gather.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { NO_MARK } from "../../../storage/shard/log-op.ts";
import type { Request } from "../request.ts";

/** No key has it. */
const NO_VERSION = Number.MAX_SAFE_INTEGER;

export const WATCH = defineCommand<Request>({
  name: "watch",
  executes: "node",
  arity: -2,
  flags: ["noscript", "loading", "stale", "fast"],
  keys: { first: 1, last: -1, flags: "RO" },
  family: "connection",
  // What is read after it must be as new as the versions.
  order: "alone",
  skipsMultiQueue: true,
  group: "transactions",
  syntax: "key [key ...]",
  summary: "Monitors changes to keys to determine the execution of a transaction.",
  differences: `Watches at most 10,000 keys. ${SEE_TRANSACTIONS}`,
  run(request) {
    const { client, shardApi, timeoutMs, args } = request;
    const { watched } = client;
    const added = new Set(args.slice(1).filter((key) => !watched.has(key)));
    if (client.transaction !== null) {
      request.refuse("ERR WATCH inside MULTI is not allowed");
      return;
    }
    if (watched.size + added.size > KEYS_AT_ONCE_MAX) {
      request.refuse(`ERR a connection may watch at most ${KEYS_AT_ONCE_MAX} keys`);
      return;
    }
    // While its version is not known, a key counts as changed: the client may send on without looking at a failure.
    for (const key of added) watched.set(key, { shard: shardApi.shardOf(key), key, version: NO_VERSION });
    const missing = new Set<string>();
    gatherByKey(
      request,
      keysOf(request.spec, args),
      {
        ask: ({ shard, keys }, sink) =>
          shardApi.read(shard, { type: "versions", keys, withExpiry: true }, "linearizable", timeoutMs, sink),
        // EXEC compares them.
        askAll: null,
      },
      (versions, { shard, keys }) => {
        const told = replyArray(versions);
        for (const [at, key] of keys.entries()) {
          const [version, expiresAtMs] = [replyNumber(told[at * 2]), replyNumber(told[at * 2 + 1])];
          if (!added.has(key)) continue;
          if (version === 0) missing.add(key);
          else watched.set(key, { shard, key, version, expiresAtMs });
        }
      },
      () => (missing.size === 0 ? request.ok() : markMissing(request, [...missing])),
    );
  },
});

/** Watches keys that have no version by their absence marks. A key that has been created meanwhile counts as changed. */
function markMissing(request: Request, missing: readonly string[]): void {
  const { client, shardApi, timeoutMs } = request;
  gatherByKey(
    request,
    { count: missing.length, keyAt: (at) => missing[at] as string },
    {
      ask: ({ shard, keys }, sink) =>
        shardApi.write(shard, { type: "mark-absent", keys }, timeoutMs, {
          reply: (marks) => sink.reply(marks),
          // A mark changes no key, so the failure is never ambiguous to the client.
          fail: (error) =>
            sink.fail(
              error.ambiguous ? new CremaError(error.code, error.message, { retryable: true }) : error,
            ),
        }),
      askAll: null,
    },
    (marks, { shard, keys }) => {
      for (const [at, key] of keys.entries()) {
        const mark = replyNumber(replyArray(marks)[at]);
        if (mark !== NO_MARK) client.watched.set(key, { shard, key, version: 0, mark });
      }
    },
    () => request.ok(),
  );
}

export const UNWATCH = defineCommand<Request>({
  name: "unwatch",
  executes: "node",
  arity: 1,
  flags: ["noscript", "loading", "stale", "fast"],
  keys: NO_KEYS,
  family: "connection",
  order: "free",
  group: "transactions",
  syntax: "",
  summary: "Stops watching all keys.",
  run(request) {
    request.client.watched.clear();
    request.ok();
  },
});
