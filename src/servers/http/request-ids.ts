/**
 * Ids that join what a client was answered to a line in the log of the node that answered.
 */
import { randomBytes } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";

export const REQUEST_ID_HEADER = "x-request-id";
/** What may stand in a log and in a header as it is: UUIDs, and the ids of the usual proxies. */
const PLAIN_ID = /^[\w.:=+/@-]{1,128}$/;

export class RequestIds {
  readonly #nodeId: () => string;
  /** Another one for each process: a node keeps its id when it starts again. */
  readonly #start = randomBytes(3).toString("hex");
  #count = 0;

  constructor(nodeId: () => string) {
    this.#nodeId = nodeId;
  }

  /** The id that the client or a proxy gave, or a new one. */
  idOf(headers: IncomingHttpHeaders): string {
    const given = headers[REQUEST_ID_HEADER];
    return typeof given === "string" && PLAIN_ID.test(given) ? given : this.next();
  }

  /** Begins with the id of the node: behind a load balancer it says whose log to look into. */
  next(): string {
    return `${this.#nodeId()}-${this.#start}-${++this.#count}`;
  }
}
