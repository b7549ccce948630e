/** Keeps the messages of a script or transaction in order with what else its connection sends and receives. */
import type { Request } from "../request.ts";

/** Calls `run` once the messages that `request` may write to a log cannot overtake an earlier `PUBLISH` of its connection. */
export function inPublishingOrder(request: Request, run: () => void): void {
  const { client } = request;
  if (request.steps !== null) {
    run();
    return;
  }
  if (client.subscriber?.isListening === true) {
    // As in Redis, a client gets its own messages behind the reply.
    client.subscriber.line.hold();
    request.holdsPushes = true;
  }
  if (client.hasMessagesInFlight && request.footprint.path === "exclusive") {
    client.hasMessagesInFlight = false;
    client.services.messages.whenFlushed(() => request.attempt(run));
  } else run();
}
