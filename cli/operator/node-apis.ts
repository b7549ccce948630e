/**
 * The HTTP doors that an operator named, as if they were one: the first node that lives is asked, and the next one when it dies. What changes
 * something is sent once: it goes to another node only if there was no connection to the first.
 */
import type { IncomingMessage } from "node:http";
import type { ServerTrust } from "../../src/network/net/server-trust.ts";
import { NodeUnreachable } from "./answer-refused.ts";
import type { Credentials } from "./credentials.ts";
import { failureText, firstLiving } from "./first-living.ts";
import {
  CertificateRejected,
  ExchangeFailed,
  exchange,
  type HttpAnswer,
  type HttpRequest,
  stream,
} from "./http-exchange.ts";

export type ServerRequest = Omit<HttpRequest, "address" | "authorization" | "trust">;

const ADVICE =
  "Start a node with 'crema-node', or pass the HTTP address of a running node with --http host:port or CREMA_HTTP.";

export class NodeApis {
  /** `host:port` each, in the order in which they are tried. */
  readonly addresses: readonly string[];
  readonly credentials: Credentials;
  /** null: plain HTTP. */
  readonly trust: ServerTrust | null;
  /** The one that is asked until it fails; null: it has to be found first. */
  #current: string | null = null;

  constructor(addresses: readonly string[], credentials: Credentials, trust: ServerTrust | null = null) {
    this.trust = trust;
    this.addresses = addresses;
    this.credentials = credentials;
  }

  /** For people: the node that is asked, or all that may be. */
  get address(): string {
    return this.#current ?? this.addresses.join(", ");
  }

  /** The whole answer to `request`. Throws `NodeUnreachable`, or `AnswerRefused` when the node does not know who asks. */
  async exchange(request: ServerRequest): Promise<HttpAnswer> {
    const answer = await this.#ask(request, exchange);
    if (answer.status === 401) throw this.credentials.refusedBy(this.address);
    return answer;
  }

  /** The answer to `request` as it comes. Throws as {@link exchange} does. */
  async stream(request: ServerRequest): Promise<IncomingMessage> {
    const response = await this.#ask(request, stream);
    if (response.statusCode !== 401) return response;
    response.destroy();
    throw this.credentials.refusedBy(this.address);
  }

  /** The node that is asked broke off in the middle of an answer: whether it lives has to be seen. */
  brokeOff(): void {
    this.#current = null;
  }

  async #ask<Answer>(request: ServerRequest, send: (given: HttpRequest) => Promise<Answer>): Promise<Answer> {
    const failures = new Map<string, string>();
    const { authorization } = this.credentials;
    for (;;) {
      const address = await this.#living(failures);
      try {
        return await send({ ...request, address, authorization, trust: this.trust });
      } catch (error) {
        this.#current = null;
        failures.set(address, failureText(error));
        const mayBeDone =
          request.method !== "GET" && !(error instanceof ExchangeFailed && !error.mayHaveArrived);
        if (mayBeDone || this.addresses.length === 1 || request.signal?.aborted === true)
          throw new NodeUnreachable(unansweredText(address, error, mayBeDone, this.trust !== null), {
            cause: error,
          });
      }
    }
  }

  /** Where to send the next request. A single node is not asked first whether it lives. */
  async #living(failures: Map<string, string>): Promise<string> {
    if (this.#current !== null) return this.#current;
    const left = this.addresses.filter((address) => !failures.has(address));
    const [only] = left;
    const isSingle = this.addresses.length === 1;
    const living =
      isSingle && only !== undefined
        ? only
        : await firstLiving(left, (address, why) => failures.set(address, why), this.trust);
    if (living === null) throw new NodeUnreachable(nobodyText(this.addresses, failures));
    this.#current = living;
    return living;
  }
}

function unansweredText(address: string, error: unknown, mayBeDone: boolean, isSecure: boolean): string {
  const doubt = mayBeDone ? "\nThe command may have taken effect: check before you repeat it." : "";
  if (error instanceof ExchangeFailed && error.isLate) return `${address} timed out${doubt}`;
  const code = error instanceof ExchangeFailed && error.code !== null ? ` (${error.code})` : "";
  const failed = error instanceof ExchangeFailed ? error : null;
  if (failed?.cause instanceof CertificateRejected || failed?.code === "EPROTO")
    return `${address} ${failureText(error)}`;
  const url = `${isSecure ? "https" : "http"}://${address}`;
  const hint =
    !isSecure && failed?.code === "ECONNRESET"
      ? `\nIf the node has --server-cert, use --http https://${address}.`
      : "";
  return mayBeDone
    ? `${url} closed the connection${code}${doubt}${hint}`
    : `cannot connect to ${url}${code}\n${ADVICE}${hint}`;
}

function nobodyText(addresses: readonly string[], failures: ReadonlyMap<string, string>): string {
  const lines = addresses.map((address) => `  ${address} ${failures.get(address) ?? "was not tried"}`);
  return [`none of ${addresses.length} nodes responded:`, ...lines, ADVICE].join("\n");
}
