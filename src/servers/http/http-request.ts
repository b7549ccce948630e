/**
 * One request as a route sees it.
 */
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { formatAddress } from "../../foundation/base/address.ts";
import { PagedString } from "../../storage/store/collections/paged-string.ts";
import type { Caller } from "./caller.ts";
import { badRequest } from "./http-failure.ts";

export interface HttpRequestDeps {
  readonly id: string;
  readonly message: IncomingMessage;
  /** For routes that stream. */
  readonly response: ServerResponse;
  /** What stands in the path at the place of the route's parameter, decoded. */
  readonly parameter: string;
  /** Still encoded. */
  readonly query: string;
  readonly body: Buffer | PagedString;
  readonly caller: Caller;
}

export class HttpRequest {
  /** By which its client and the log of this node know it. */
  readonly id: string;
  readonly method: string;
  readonly headers: IncomingHttpHeaders;
  /** What stands in the path at the place of the route's parameter, decoded. */
  readonly parameter: string;
  readonly body: Buffer;
  /** Set instead of `body`. @see Route.takesLongValue */
  readonly longValue: PagedString | null;
  /** For routes that stream. */
  readonly response: ServerResponse;
  readonly caller: Caller;
  readonly #query: URLSearchParams;

  constructor({ id, message, response, parameter, query, body, caller }: HttpRequestDeps) {
    this.id = id;
    this.method = message.method ?? "";
    this.headers = message.headers;
    this.response = response;
    this.parameter = parameter;
    this.body = body instanceof PagedString ? Buffer.alloc(0) : body;
    this.longValue = body instanceof PagedString ? body : null;
    this.#query = new URLSearchParams(query);
    this.caller = caller;
  }

  /** Where it came from and as whom, for people: host:port of the client or of the last proxy, and the name of the user. */
  get sender(): string {
    const client = clientOf(this.response.req.socket);
    return this.caller.name === null ? client : `${client} as ${this.caller.name}`;
  }

  /** The query parameter `name`; undefined when it is absent. Twice is refused. */
  query(name: string): string | undefined {
    const values = this.#query.getAll(name);
    if (values.length > 1) throw badRequest(`${name} is given more than once`);
    return values[0];
  }
}

/** Where a request came from, for people. */
export function clientOf({ remoteAddress, remotePort = 0 }: Socket): string {
  if (remoteAddress === undefined) return "a disconnected client";
  return formatAddress({ host: remoteAddress, port: remotePort });
}

/** The parameter of a path. */
export function decoded(parameter: string): string {
  try {
    return decodeURIComponent(parameter);
  } catch {
    throw badRequest("the path is not percent-encoded UTF-8");
  }
}
