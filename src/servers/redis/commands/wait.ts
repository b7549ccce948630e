/**
 * WAIT and WAITAOF: how many other replicas surely hold the writes of this connection. Every acknowledged write is on a majority
 * of its shard's voters, so there is nothing to wait for but the acknowledgements themselves.
 */

import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { NOT_AN_INTEGER } from "../../../execution/commands/replies/error-text.ts";
import { plainForm } from "../../../execution/commands/replies/reply-forms.ts";
import { parseInteger } from "../../../execution/commands/shared/number-arguments.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { ClusterStatus } from "../../admin/status.ts";
import type { Request } from "../request.ts";

export const WAIT = defineCommand<Request>({
  name: "wait",
  executes: "node",
  arity: 3,
  flags: ["noscript"],
  keys: NO_KEYS,
  family: "connection",
  order: "alone",
  group: "generic",
  categories: ["connection"],
  syntax: "numreplicas timeout",
  summary:
    "Blocks until the asynchronous replication of all preceding write commands sent by the connection is completed.",
  differences:
    "Does not block, because an acknowledged write is already on a majority of its shard's voters. Returns the size of the smallest majority minus one.",
  run(request) {
    const error = parseInteger(request.arg(1)) === null ? NOT_AN_INTEGER : timeoutError(request.arg(2));
    if (error !== null) request.refuse(error);
    else void answerWhenKnown(request, replicasBesidesLeader);
  },
});

export const WAITAOF = defineCommand<Request>({
  name: "waitaof",
  executes: "node",
  arity: 4,
  flags: ["noscript"],
  keys: NO_KEYS,
  family: "connection",
  order: "alone",
  group: "generic",
  categories: ["connection"],
  syntax: "numlocal:integer numreplicas timeout",
  summary: "Reports how many copies of all preceding writes of the connection are synced to disk.",
  differences:
    "Does not block. If all members have a disk and `--fsync always`, returns 1 and the size of the smallest majority minus one. Otherwise returns 0 and 0.",
  needsCluster: true,
  run(request) {
    const { settings } = request.client.services;
    const error = countsError(request.arg(1), request.arg(2)) ?? timeoutError(request.arg(3));
    if (error !== null) request.refuse(error);
    else if (request.arg(1) === "1" && settings.get("appendonly") === "no")
      request.refuse("ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.");
    else if (settings.get("appendfsync") !== "always") request.answer(plainForm, [0, 0]);
    else void answerWhenKnown(request, syncedCopies);
  },
});

function countsError(numlocal: string, numreplicas: string): string | null {
  const local = parseInteger(numlocal);
  if (local === null) return NOT_AN_INTEGER;
  if (local < 0 || local > 1) return "ERR value is out of range, value must between 0 and 1";
  return (parseInteger(numreplicas) ?? -1) < 0 ? "ERR value is out of range, must be positive" : null;
}

function timeoutError(text: string): string | null {
  const timeoutMs = parseInteger(text);
  if (timeoutMs === null) return "ERR timeout is not an integer or out of range";
  return timeoutMs < 0 ? "ERR timeout is negative" : null;
}

/** For a node that syncs every write. Any majority may have acknowledged a write, so all members must do the same. */
function syncedCopies(status: ClusterStatus): Reply {
  return status.differences?.some(({ name }) => name === "--fsync")
    ? [0, 0]
    : [1, replicasBesidesLeader(status)];
}

async function answerWhenKnown(request: Request, replyOf: (status: ClusterStatus) => Reply): Promise<void> {
  try {
    const status = await request.client.services.admin.clusterStatus();
    request.answer(plainForm, replyOf(status));
  } catch (error) {
    request.fail(
      error instanceof CremaError
        ? error
        : new CremaError("CREMA_INTERNAL", "the cluster status is unknown", { cause: error }),
    );
  }
}

/** The size of the smallest majority of any shard, without its leader. */
function replicasBesidesLeader(status: ClusterStatus): number {
  const voters = status.shards.map((shard) => shard.voters.length);
  return voters.length === 0 ? 0 : Math.floor(Math.min(...voters) / 2);
}
