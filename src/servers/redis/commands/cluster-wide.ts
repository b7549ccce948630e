/** Reply handling for commands that involve other members: changes of the cluster's users and settings, and `CLIENT`. */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { SettingsApi } from "../../../requests/contracts/settings-api.ts";
import type { Request } from "../request.ts";

/** Calls `reply` once `change` has succeeded, and otherwise answers `request` with the error. */
export function changeCluster<Result>(
  request: Request,
  change: (settings: SettingsApi, by: string) => Promise<Result>,
  reply: (result: Result) => void,
): void {
  const { services, connection } = request.client;
  answerWhenDone(
    request,
    change(services.admin.settings, `over Redis from ${connection.remoteAddress}`),
    reply,
  );
}

export function answerWhenDone<Result>(
  request: Request,
  work: Promise<Result>,
  reply: (result: Result) => void,
): void {
  work.then(reply, (error: unknown) => {
    if (error instanceof RangeError) request.refuse(`ERR ${error.message}`);
    else
      request.fail(error instanceof CremaError ? error : request.client.connection.brokenBy(request, error));
  });
}
