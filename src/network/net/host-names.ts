/**
 * Known names in the forms in which the sockets of Node.js ask for addresses.
 */
import { isIP, isIPv4, isIPv6, type LookupFunction } from "node:net";
import { NameCache, type NameCacheOptions } from "../transport/name-cache.ts";
import { SYSTEM_LOOKUPS } from "./name-lookups.ts";

type SendCallback = (error: Error | null, address: string, family: number) => void;

export class HostNames {
  readonly #names: NameCache;

  constructor(options: Partial<NameCacheOptions> = {}) {
    this.#names = new NameCache({
      lookUp: SYSTEM_LOOKUPS.lookUp,
      nowMs: () => performance.now(),
      ...options,
    });
  }

  /** `lookup` for connections. With `all` set, as Node.js does by default, they try one address after the other. */
  readonly forConnection: LookupFunction = (host, { family, all }, done) => {
    this.#names.find(host, (error, addresses) => {
      const wanted = addresses
        .map((address) => ({ address, family: isIP(address) }))
        .filter((each) => (family !== 4 && family !== 6) || each.family === family);
      const [first] = wanted;
      if (first === undefined) done(error ?? unknownHost(host), [], 0);
      else if (all === true) done(null, wanted);
      else done(null, first.address, first.family);
    });
  };

  /** `lookup` for the datagrams of a socket of `family`. One of IPv6 reaches IPv4 hosts by their mapped addresses. */
  readonly forDatagram = (host: string, family: unknown, done: SendCallback): void => {
    const literal = isIP(host);
    if (literal !== 0) {
      done(null, host, literal);
      return;
    }
    this.#names.find(host, (error, addresses) => {
      const wanted = family === 6 ? addresses[0] : addresses.find(isIPv4);
      if (wanted === undefined) done(error ?? unknownHost(host), "", 0);
      else if (family === 6) done(null, isIPv6(wanted) ? wanted : `::ffff:${wanted}`, 6);
      else done(null, wanted, 4);
    });
  };

  /** A connection to `host` was established at `address`: datagrams go there first, too. */
  reached(host: string, address: string): void {
    this.#names.reached(host, address);
  }
}

function unknownHost(host: string): Error {
  return new Error(`${host} has no address that this node can use`);
}
