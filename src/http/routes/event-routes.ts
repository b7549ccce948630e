/**
 * The route of the event streams.
 */
import { EVENT_STREAMS_MAX } from "../event-streams.ts";
import { HttpFailure } from "../http-failure.ts";
import type { Route } from "../http-route.ts";
import type { HttpServices } from "../http-services.ts";

export function eventRoutes({ events }: HttpServices): readonly Route[] {
  return [
    {
      method: "GET",
      path: "/events",
      right: "crema|status",
      streams: true,
      run({ response, caller }) {
        if (events.size >= EVENT_STREAMS_MAX) {
          const message = `${EVENT_STREAMS_MAX} event streams are open already`;
          throw new HttpFailure(503, "TOO_MANY_STREAMS", message);
        }
        events.add(response, () => caller.mayKnow);
        return null;
      },
    },
  ];
}
