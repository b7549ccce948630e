/**
 * WAIT and WAITAOF: how many other replicas hold the writes of this connection. Every acknowledged write is on a majority of its shard's
 * voters, so only a request for more has to wait.
 */

import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { NOT_AN_INTEGER } from "../../../execution/commands/replies/error-text.ts";
import { plainForm } from "../../../execution/commands/replies/reply-forms.ts";
import { parseInteger } from "../../../execution/commands/shared/number-arguments.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { ClusterStatus } from "../../admin/status.ts";
import { ReplicaWait } from "../replica-wait.ts";
import type { Request } from "../request.ts";

const NOT_SYNCED = "ERR WAITAOF needs a data directory and --fsync always on all members";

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
    "Counts the copies of a shard besides its leader, and returns the lowest count of all shards. A majority has every acknowledged write, so only a request for more blocks. Without a timeout, a request for more copies than exist is refused.",
  run(request) {
    const error = parseInteger(request.arg(1)) === null ? NOT_AN_INTEGER : timeoutError(request.arg(2));
    if (error !== null) request.refuse(error);
    else withStatus(request, (status) => awaitReplicas(request, status, 1, (replicas) => replicas));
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
    "As for `WAIT`. A request for any copy is refused unless all members have a disk and `--fsync always`.",
  needsCluster: true,
  run(request) {
    const { settings } = request.client.services;
    const error = countsError(request.arg(1), request.arg(2)) ?? timeoutError(request.arg(3));
    if (error !== null) request.refuse(error);
    else if (request.arg(1) === "1" && settings.get("appendonly") === "no")
      request.refuse("ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.");
    else
      withStatus(request, (status) => {
        // Any majority may have acknowledged a write, so all members must sync alike.
        const isSynced =
          settings.get("appendfsync") === "always" &&
          !status.differences?.some(({ name }) => name === "--fsync");
        if (isSynced) awaitReplicas(request, status, 2, (replicas) => [1, replicas]);
        else if (request.arg(1) === "0" && request.arg(2) === "0") request.answer(plainForm, [0, 0]);
        else request.refuse(NOT_SYNCED);
      });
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

function withStatus(request: Request, proceed: (status: ClusterStatus) => void): void {
  request.client.services.admin
    .clusterStatus()
    .then(proceed)
    .catch((error: unknown) =>
      request.fail(
        error instanceof CremaError
          ? error
          : new CremaError("CREMA_INTERNAL", "the cluster status is unknown", { cause: error }),
      ),
    );
}

/** Answers when as many replicas have the writes as the argument at `index` asks for, or at the timeout that follows it. */
function awaitReplicas(
  request: Request,
  { shards }: ClusterStatus,
  index: number,
  replyOf: (replicas: number) => Reply,
): void {
  const { client } = request;
  const [wanted, timeoutMs] = [Number(request.arg(index)), Number(request.arg(index + 1))];
  const voters = shards.length === 0 ? 1 : Math.min(...shards.map((shard) => shard.voters.length));
  const known = Math.floor(voters / 2);
  const existing = Math.max(voters, ...shards.map((shard) => shard.wanted.length)) - 1;
  const answer = (replicas: number): void => request.answer(plainForm, replyOf(replicas));
  // As in Redis, a command of a transaction does not block.
  if (wanted <= known || request.steps !== null || client.hasLeft) answer(known);
  else if (timeoutMs === 0 && wanted > existing)
    request.refuse(`ERR this would block for ever: a shard has ${existing} replicas besides its leader`);
  else new ReplicaWait(request, { wanted, known, timeoutMs, answer }).begin();
}
