/**
 * Moving replicas for the sake of balance: how far it is, and stopping it for a while.
 */
import { order } from "./admin-routes.ts";
import type { Route } from "../http-route.ts";
import type { HttpServices } from "../http-services.ts";

export function rebalanceRoutes({ admin }: HttpServices): readonly Route[] {
  const pausing = (path: string, paused: boolean): Route =>
    order(path, async (_given, by) => {
      await admin.setRebalancePaused(paused, by);
      return { paused };
    });
  return [
    {
      method: "GET",
      path: "/rebalance",
      right: "crema|status",
      run: async () => ({ body: await admin.rebalanceStatus() }),
    },
    pausing("/rebalance/pause", true),
    pausing("/rebalance/resume", false),
  ];
}
