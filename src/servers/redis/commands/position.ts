/** POSITION and WAITPOS: read-your-writes on a read replica. */

import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { bulkForm } from "../../../execution/commands/replies/reply-forms.ts";
import { parseInteger } from "../../../execution/commands/shared/number-arguments.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { Request } from "../request.ts";

const WAIT_MS_MAX = 3_600_000;

const SHARED = {
  executes: "node",
  flags: ["noscript"],
  keys: NO_KEYS,
  family: "connection",
  order: "alone",
  group: "connection",
  categories: ["connection"],
  differences: "Not in Redis. See [read replicas](../guides/read-replicas.md#read-your-writes).",
} as const;

export const POSITION = defineCommand<Request>({
  ...SHARED,
  name: "position",
  arity: 1,
  syntax: "",
  summary: "Returns a position of the change stream that includes all acknowledged writes.",
  needsCluster: true,
  run(request: Request) {
    request.client.services.admin.position(request.timeoutMs).then(
      (position) => request.answer(bulkForm, position),
      (error: unknown) => fail(request, error),
    );
  },
});

export const WAITPOS = defineCommand<Request>({
  ...SHARED,
  name: "waitpos",
  arity: 3,
  syntax: "position timeout:integer",
  summary: "Blocks until a read replica includes a position.",
  run(request: Request) {
    const { admin } = request.client.services;
    const timeoutMs = Number(parseInteger(request.arg(2)) ?? 0);
    if (admin.replica === undefined) request.refuse("ERR this node is not a read replica");
    else if (request.shardApi.transact === null) request.refuse("ERR WAITPOS must come before MULTI");
    else if (timeoutMs < 1 || timeoutMs > WAIT_MS_MAX)
      request.refuse(`ERR timeout must be 1 .. ${WAIT_MS_MAX} milliseconds`);
    else
      admin.replica.waitFor(request.arg(1), timeoutMs).then(
        () => request.ok(),
        (error: unknown) => fail(request, error),
      );
  },
});

function fail(request: Request, error: unknown): void {
  if (error instanceof TypeError) request.refuse(`ERR ${error.message}`);
  else request.fail(error instanceof CremaError ? error : request.client.connection.brokenBy(request, error));
}
