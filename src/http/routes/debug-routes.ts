/**
 * What `crema debug` collects beside status and figures.
 */
import type { Route } from "../http-route.ts";
import type { HttpServices } from "../http-services.ts";

export function debugRoutes({ admin, processFacts }: HttpServices): readonly Route[] {
  return [
    {
      method: "GET",
      path: "/debug",
      right: "crema|status",
      run: () => ({ body: { nodeId: admin.nodeId, ...processFacts() } }),
    },
  ];
}
