/** Keeps the messages of a script or transaction in order with what else its node publishes, and with what its connection receives. */
import type { Request } from "../request.ts";

/** Calls `run` once the messages that `request` may write to a log cannot overtake an earlier `PUBLISH` of this node. */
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
  const { messages } = client.services;
  // Only an exclusive request can wait without being overtaken by its connection's next one.
  const mayWait = request.path === "exclusive";
  if (mayWait) client.hasMessagesInFlight = false;
  if (mayWait && !messages.isFlushed) messages.whenFlushed(() => request.attempt(run));
  else run();
}
