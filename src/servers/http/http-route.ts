/**
 * Routes as data, and finding the one that a request is for.
 */

import type { ShardId } from "../../foundation/base/ids.ts";
import type { StringValue } from "../../storage/store/value-table.ts";
import type { HttpRequest } from "./http-request.ts";
import type { RouteRight } from "./route-right.ts";

/**
 * `POST` is the one method that a page can send to another origin without the browser asking there first, but only with the types of a form:
 * so its routes say which other one they take.
 */
type HttpMethod =
  | { readonly method: "GET" | "PUT" | "DELETE" }
  | { readonly method: "POST"; readonly takes: "application/json" | "application/octet-stream" };

/** What a route answers. Default: 200 with `body`, or 204 without one. */
export interface HttpAnswer {
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  /** Bytes and text are sent as they are, anything else as JSON. */
  readonly body?: unknown;
  /** A stored value, which is sent instead of `body`. */
  readonly value?: StringValue;
}

export type Route = HttpMethod & RouteDeps;

interface RouteDeps {
  /** Needed to use it. */
  readonly right: RouteRight;
  /**
   * `/status`, or with a last part that is a parameter: `/backup/shards/:shard`; `*` stands for all that follows, slashes
   * included. Metrics count requests by it.
   */
  readonly path: string;
  /** Bytes that a request may carry; more is refused with 413. Default: none is read. */
  readonly bodyBytesMax?: number;
  /** A body of more than 16 MiB is given to the route as `longValue`. */
  readonly takesLongValue?: boolean;
  /** The route writes to the response itself, and answers null then. HEAD is not offered. */
  readonly streams?: boolean;
  /** Pages of other origins may ask, too, and the route itself decides what they learn. */
  readonly isForOtherPages?: boolean;
  /**
   * Set on a route whose parameter is a key. Its requests count as reads or writes, and are logged when they are slow. Returns the key as
   * the shards name it.
   */
  readonly keyOf?: (request: HttpRequest) => string;
  /** The shard that holds that key, if known. */
  readonly shardOf?: (request: HttpRequest) => ShardId | null;
  readonly run: (request: HttpRequest) => HttpAnswer | null | Promise<HttpAnswer | null>;
}

/** A path that is served. */
export interface FoundPath {
  /** By method; HEAD is answered by GET, without the body. */
  readonly routes: ReadonlyMap<string, Route>;
  /** What stands at the place of the parameter, still percent-encoded; empty without one. */
  readonly parameter: string;
}

interface Pattern {
  /** Up to the parameter. */
  readonly prefix: string;
  readonly takesSlashes: boolean;
  readonly routes: Map<string, Route>;
}

export class RouteTable {
  /** As people read them: `GET /kv/<key>`. */
  readonly names: readonly string[];
  readonly #exact = new Map<string, Map<string, Route>>();
  readonly #patterns = new Map<string, Pattern>();

  constructor(routes: readonly Route[]) {
    for (const route of routes) {
      const methods = this.#methodsOf(route.path);
      methods.set(route.method, route);
      if (route.method === "GET" && route.streams !== true) methods.set("HEAD", route);
    }
    this.names = routes.map(({ method, path }) => `${method} ${readable(path)}`);
  }

  /** null: nothing is served at `path`. */
  find(path: string): FoundPath | null {
    const routes = this.#exact.get(path);
    if (routes !== undefined) return { routes, parameter: "" };
    for (const { prefix, takesSlashes, routes: found } of this.#patterns.values()) {
      if (!path.startsWith(prefix)) continue;
      const parameter = path.slice(prefix.length);
      if (takesSlashes || !parameter.includes("/")) return { routes: found, parameter };
    }
    return null;
  }

  #methodsOf(path: string): Map<string, Route> {
    const parameterAt = path.search(/[*:]/);
    const known = parameterAt < 0 ? this.#exact.get(path) : this.#patterns.get(path)?.routes;
    if (known !== undefined) return known;
    const routes = new Map<string, Route>();
    if (parameterAt < 0) this.#exact.set(path, routes);
    else {
      const takesSlashes = path.endsWith("*");
      this.#patterns.set(path, { prefix: path.slice(0, parameterAt), takesSlashes, routes });
    }
    return routes;
  }
}

/** `/kv/*` as `/kv/<key>`, `/backup/shards/:shard` as `/backup/shards/<shard>`. */
function readable(path: string): string {
  return path.replace("*", "<key>").replace(/:(\w+)/g, "<$1>");
}
