/**
 * What orchestrators ask: does the process live, may it get traffic, may it be stopped. Everybody gets a yes or no, and who may read the status
 * also what is behind it. And what people ask: status.
 */
import { failingTexts } from "../../admin/problems.ts";
import type { HttpRequest } from "../http-request.ts";
import type { Route } from "../http-route.ts";
import type { HttpServices } from "../http-services.ts";

/** Told to those who may not know why. */
const UNTOLD = "the reason is shown only to users with the crema|status permission";

export function healthRoutes({ admin, metrics }: HttpServices): readonly Route[] {
  return [
    {
      method: "GET",
      path: "/healthz",
      right: "nothing",
      run: ({ caller }) => ({ body: { status: "ok", ...(caller.mayKnow ? { nodeId: admin.nodeId } : {}) } }),
    },
    {
      method: "GET",
      path: "/readyz",
      right: "nothing",
      run(request) {
        const reason = toldTo(request, admin.notReadyReason());
        const problems = request.caller.mayKnow ? failingTexts(admin.problems()) : [];
        const more = problems.length === 0 ? {} : { problems };
        const replica = request.caller.mayKnow ? admin.replica?.status() : undefined;
        const lag = replica === undefined ? {} : { lagMs: replica.lagMs };
        return {
          status: reason === null ? 200 : 503,
          body: { ready: reason === null, reason, ...lag, ...more },
        };
      },
    },
    {
      method: "GET",
      path: "/servingz",
      right: "nothing",
      run(request) {
        const reason = toldTo(request, admin.notServingReason());
        return { status: reason === null ? 200 : 503, body: { serving: reason === null, reason } };
      },
    },
    {
      method: "GET",
      path: "/safe-to-stop",
      right: "nothing",
      async run(request) {
        const verdict = await admin.safeToStop();
        const reason = toldTo(request, verdict.reason);
        const body = { safe: reason === null, ...(request.caller.mayKnow ? verdict : {}), reason };
        return { status: reason === null ? 200 : 409, body };
      },
    },
    {
      method: "GET",
      path: "/status",
      right: "crema|status",
      run: async () => ({ body: await admin.clusterStatus() }),
    },
    {
      method: "GET",
      path: "/metrics",
      right: "crema|status",
      run: async () => ({ headers: { "content-type": metrics.contentType }, body: await metrics.text() }),
    },
  ];
}

function toldTo({ caller }: HttpRequest, reason: string | null): string | null {
  return reason === null || caller.mayKnow ? reason : UNTOLD;
}
