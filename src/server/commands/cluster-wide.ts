/** Runs `ACL SETUSER`, `ACL DELUSER` and `CONFIG SET` for the whole cluster, if the cluster has opted in to that. */
import { CremaError } from "../../base/errors.ts";
import type { SettingsApi } from "../../contracts/settings-api.ts";
import type { Request } from "../request.ts";

/** Calls `reply` once `change` has succeeded, and otherwise answers `request` with the error. */
export function changeCluster<Result>(
  request: Request,
  change: (settings: SettingsApi, by: string) => Promise<Result>,
  reply: (result: Result) => void,
): void {
  const { services, connection } = request.client;
  change(services.admin.settings, `over Redis from ${connection.remoteAddress}`).then(
    reply,
    (error: unknown) => {
      if (error instanceof RangeError) request.refuse(`ERR ${error.message}`);
      else request.fail(error instanceof CremaError ? error : connection.brokenBy(request, error));
    },
  );
}
