/** Positions for read-your-writes, and the promotion of a read replica. */
import { badRequest, HttpFailure } from "../http-failure.ts";
import type { HttpRequest } from "../http-request.ts";
import type { Route } from "../http-route.ts";
import type { HttpServices } from "../http-services.ts";
import { order } from "./admin-routes.ts";

export function replicaRoutes({ admin, requestTimeoutMs }: HttpServices): readonly Route[] {
  return [
    {
      method: "GET",
      path: "/position",
      right: "position",
      run: async () => ({ body: { position: await admin.position(requestTimeoutMs) } }),
    },
    order("/admin/promote", async ({ force = false, ...rest }, by) => {
      if (admin.replica === undefined)
        throw new HttpFailure(409, "CREMA_PROMOTION_REFUSED", "this node is not a read replica");
      if (typeof force !== "boolean") throw badRequest("force must be true or false");
      const unknown = Object.keys(rest).find((name) => name !== "port" && name !== "advertise");
      if (unknown !== undefined) throw badRequest(`unknown field '${unknown}'`);
      return admin.replica.promote({ ...rest, force }, by).catch(asBadRequest);
    }),
  ];
}

/** On a read replica, waits for the position in `after`, or for all acknowledged writes if the request asks for a linearizable read. */
export async function awaitFreshness(
  { admin, requestTimeoutMs }: HttpServices,
  request: HttpRequest,
): Promise<void> {
  const after = request.query("after");
  if (after !== undefined) await admin.replica?.waitFor(after, requestTimeoutMs).catch(asBadRequest);
  if (request.query("consistency") === "linearizable") await admin.replica?.catchUp(requestTimeoutMs);
}

function asBadRequest(error: unknown): never {
  throw error instanceof TypeError || error instanceof RangeError ? badRequest(error.message) : error;
}
