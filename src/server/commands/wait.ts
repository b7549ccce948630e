/**
 * WAIT: how many other replicas surely hold the writes of this connection. Every acknowledged write is on a majority
 * of its shard's voters, so there is nothing to wait for but the acknowledgements themselves.
 */

import { CremaError } from "../../base/errors.ts";
import { defineCommand, NO_KEYS } from "../../commands/define-command.ts";
import { NOT_AN_INTEGER } from "../../commands/replies/error-text.ts";
import { integerForm } from "../../commands/replies/reply-forms.ts";
import { parseInteger } from "../../commands/shared/number-arguments.ts";
import type { ClusterStatus } from "../../contracts/status.ts";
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
    const replicas = parseInteger(request.arg(1));
    const timeoutMs = parseInteger(request.arg(2));
    if (replicas === null) {
      request.refuse(NOT_AN_INTEGER);
    } else if (timeoutMs === null) {
      request.refuse("ERR timeout is not an integer or out of range");
    } else if (timeoutMs < 0) {
      request.refuse("ERR timeout is negative");
    } else {
      void answerWhenKnown(request);
    }
  },
});

async function answerWhenKnown(request: Request): Promise<void> {
  try {
    const status = await request.client.services.admin.clusterStatus();
    request.answer(integerForm, replicasBesidesLeader(status));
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
