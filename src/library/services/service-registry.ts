/** The services of a program, and the answers to whoever calls them. It stays when the node comes back under a new id. */
import { CremaError } from "../../foundation/base/errors.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { ServedStreams, type StreamItems } from "./served-streams.ts";
import type { ServiceCall, ServiceHandlers } from "./service-types.ts";

/** How a call travels. `stream`: of an answer that has begun, which goes on. */
export interface ServiceRequest {
  readonly service: string;
  readonly method: string;
  readonly given: unknown;
  readonly headers: Readonly<Record<string, string>>;
  readonly stream: number | null;
}

/** Exactly one is set. */
export interface ServiceAnswer {
  readonly value?: unknown;
  readonly items?: StreamItems;
  readonly thrown?: { readonly name: string; readonly message: string };
}

/** Calls that are served at the same time: the node itself has to be served, too. */
const SERVED_MAX = 512;

export class ServiceRegistry {
  readonly #services = new Map<string, ServiceHandlers>();
  readonly #streams: ServedStreams;
  #serving = 0;

  constructor(clock: Clock) {
    this.#streams = new ServedStreams(clock);
  }

  /** Serves `name` until the function that is answered is called. Throws `TypeError` when it is served already. */
  serve(name: string, handlers: ServiceHandlers): () => void {
    if (this.#services.has(name)) throw new TypeError(`this node already serves '${name}'`);
    for (const [method, handler] of Object.entries(handlers))
      if (typeof handler !== "function") throw new TypeError(`'${method}' of '${name}' is not a function`);
    this.#services.set(name, handlers);
    return () => {
      if (this.#services.get(name) === handlers) this.#services.delete(name);
    };
  }

  /** Rejects with CREMA_PROTOCOL for what is not served, CREMA_BUSY. What the function throws is an answer. */
  async answer(request: ServiceRequest, from: NodeId, timeoutMs: number): Promise<ServiceAnswer> {
    if (this.#serving >= SERVED_MAX)
      throw new CremaError(
        "CREMA_BUSY",
        `this node has reached its limit of ${SERVED_MAX} concurrent service calls`,
        {
          retryable: true,
        },
      );
    this.#serving++;
    try {
      return await this.#answer(request, { from, headers: request.headers, timeoutMs });
    } finally {
      this.#serving--;
    }
  }

  /** Ends what was begun. */
  close(): void {
    this.#services.clear();
    this.#streams.close();
  }

  async #answer(
    { service, method, given, stream }: ServiceRequest,
    call: ServiceCall,
  ): Promise<ServiceAnswer> {
    const handlers = this.#services.get(service);
    if (handlers === undefined || !Object.hasOwn(handlers, method))
      throw new CremaError("CREMA_PROTOCOL", `this node does not serve '${method}' of '${service}'`);
    try {
      if (stream !== null) return { items: await this.#streams.next(stream) };
      const answer = handlers[method]?.(given as never, call);
      return isStream(answer)
        ? { items: await this.#streams.begin(answer) }
        : { value: (await answer) ?? null };
    } catch (error) {
      if (error instanceof CremaError) throw error;
      const { name, message } = error instanceof Error ? error : { name: "Error", message: String(error) };
      return { thrown: { name, message } };
    }
  }
}

function isStream(answer: unknown): answer is AsyncIterable<unknown> {
  return typeof answer === "object" && answer !== null && Symbol.asyncIterator in answer;
}
