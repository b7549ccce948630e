/**
 * Keeps web pages out. A browser sends whatever a page asks for from the machine of its user, with what that machine may reach. So a page of a
 * stranger could ask a node at 127.0.0.1, in two ways: from its own origin, which the browser then tells in headers that no page can forge; or
 * under a name of its own that it has made lead to this node, and then only that name gives it away.
 *
 * Requests of programs have none of these headers, and pass.
 * @see docs/guides/security.md
 */
import type { IncomingHttpHeaders } from "node:http";
import { isIP } from "node:net";
import { isLoopbackHost, parseAddress } from "../../foundation/base/address.ts";
import { HttpFailure } from "./http-failure.ts";

/** Names by which this node is called, without ports. Its addresses and `localhost` need not be among them. */
export interface HttpNames {
  /** What it knows of itself. */
  readonly own: readonly string[];
  /** What an operator added; `*` = any. None: whoever is on another machine may use any name. */
  readonly added: readonly string[];
}

/** What a request tells of who sent it. */
export interface Asking {
  readonly method?: string | undefined;
  readonly headers: IncomingHttpHeaders;
  readonly socket: Ends;
}

/** Of a connection; undefined once it is closed. */
interface Ends {
  readonly localAddress?: string | undefined;
  readonly remoteAddress?: string | undefined;
}

export class PageGuard {
  readonly #known: ReadonlySet<string>;
  /** Load balancers and services call a node by names that it does not know. No page on this machine comes that way. */
  readonly #othersUseAny: boolean;

  constructor({ own, added }: HttpNames) {
    this.#known = new Set([...own, ...added].map(plainName));
    this.#othersUseAny = added.length === 0;
  }

  /** The refusal of a page of another origin; null: no such page asks. */
  foreignPage({ method, headers }: Asking): HttpFailure | null {
    return isForeign(method, headers) ? foreignPage(headers.origin) : null;
  }

  /** The refusal of a request under a name that this node does not know; null: it does, or the name tells nothing. */
  unknownName({ headers, socket }: Asking): HttpFailure | null {
    const name = nameIn(headers.host);
    if (name === null || this.#isKnown(name)) return null;
    // A page that changes something always tells its origin.
    const mayUseAny = this.#othersUseAny && headers.origin === undefined && !isFromHere(socket);
    return mayUseAny ? null : unknownName(name);
  }

  #isKnown(name: string): boolean {
    if (isIP(name) !== 0 || name === "localhost" || name.endsWith(".localhost")) return true;
    return this.#known.has(name) || this.#known.has("*");
  }
}

/** Whether a page of another origin asks. What a person opens by a link is shown to him, and not to the page that has the link. */
function isForeign(method: string | undefined, headers: IncomingHttpHeaders): boolean {
  const { origin, host } = headers;
  const site = headers["sec-fetch-site"];
  if (site === "same-origin" || site === "none") return false;
  // Browsers say no more than the origin to a server that is neither on their machine nor behind TLS.
  if (site === undefined) return origin !== undefined && origin.replace(/^https?:\/\//, "") !== host;
  const isOpened = headers["sec-fetch-mode"] === "navigate" && headers["sec-fetch-dest"] === "document";
  return !(isOpened && method === "GET");
}

/** Whether the other end is on this machine, where a browser may run. */
function isFromHere({ localAddress, remoteAddress }: Ends): boolean {
  return localAddress === undefined || localAddress === remoteAddress || isLoopbackHost(localAddress);
}

/** null: none was given, as only programs do. */
function nameIn(host: string | undefined): string | null {
  if (host === undefined || host === "") return null;
  return plainName(parseAddress(host, 80)?.host ?? host);
}

function plainName(name: string): string {
  return name.toLowerCase().replace(/\.$/, "");
}

/** Of a page without an address of its own browsers say `null`. */
function foreignPage(origin = "null"): HttpFailure {
  const whose = origin === "null" ? "another origin" : origin;
  const message = `cross-origin request from a web page of ${whose} refused: send it from the page's server instead`;
  return new HttpFailure(403, "FOREIGN_PAGE", message);
}

function unknownName(name: string): HttpFailure {
  const remedy = `use the node's address, or start it with --http-name ${name} to allow this name`;
  return new HttpFailure(403, "UNKNOWN_NAME", `host name ${name} is not allowed: ${remedy}`);
}
