/**
 * Whoever is told to dial 127.0.0.1 meets itself. A node that has seeds on other machines must not start with such an address: it
 * would be let in, declared dead, and let in again without end.
 */
import { isIP } from "node:net";
import {
  type Address,
  formatAddress,
  isLoopbackHost,
  isWildcardHost,
  parseAddress,
} from "../../foundation/base/address.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { Resolver } from "../transport/network.ts";
import { type Interfaces, ownInterfaces } from "./own-interfaces.ts";

/** A start does not wait longer for names; what is not known by then is left to the members, which refuse such a node, too. */
const LOOKUP_MS_MAX = 2_000;

/** What a node was told of its own address. */
export interface OwnAddress {
  readonly host: string;
  /** `host` or `host:port`; null: `host` is advertised. */
  readonly advertise: string | null;
}

/**
 * Rejects with CREMA_ADDRESS_UNAVAILABLE if others are told to dial a loopback address, and one of `seeds` is another machine. Answers
 * a warning if only this machine can reach the node and more may be meant, else null.
 */
export async function refuseLoopbackHost(
  own: OwnAddress,
  seeds: readonly Address[],
  resolver: Resolver,
  interfaces: Interfaces = ownInterfaces(),
): Promise<string | null> {
  const advertised = own.advertise === null ? null : parseAddress(own.advertise, 1);
  const setting = advertised === null ? "host" : "advertise";
  const host = advertised?.host ?? own.host;
  // Others look up a name that is advertised by themselves, and find what they find. Of --host it is known here what it leads to.
  const hosts = setting === "advertise" || isIP(host) !== 0 ? [host] : await hostsBehind(resolver, host);
  const [first] = hosts;
  if (first === undefined || !hosts.every(isLoopbackHost)) return null;
  const here = first === host ? host : `${host}, which is ${first} on this machine`;
  const remedy = `--${setting} <its address>`;
  const local = new Set(
    Object.values(interfaces).flatMap((found) => (found ?? []).map(({ address }) => address)),
  );
  let isAmongOthers = false;
  for (const { seed, behind } of await Promise.all(seeds.map((seed) => lookUp(resolver, seed)))) {
    const reachable = behind.filter((found) => !isLoopbackHost(found) && !isWildcardHost(found));
    isAmongOthers ||= reachable.length > 0;
    if (reachable.every((found) => local.has(found))) continue;
    throw new CremaError(
      "CREMA_ADDRESS_UNAVAILABLE",
      `seed ${formatAddress(seed)} is on another machine and cannot reach this node at the loopback address ${here}: set a reachable address with ${remedy}`,
    );
  }
  if (!isAmongOthers && first === host) return null;
  return `only nodes on this machine can reach this node at ${here}: for other machines, set a reachable address with ${remedy}`;
}

async function lookUp(
  resolver: Resolver,
  seed: Address,
): Promise<{ readonly seed: Address; readonly behind: readonly string[] }> {
  return { seed, behind: isIP(seed.host) === 0 ? await hostsBehind(resolver, seed.host) : [seed.host] };
}

/** What `name` leads to now; nothing when that takes too long. */
async function hostsBehind(resolver: Resolver, name: string): Promise<readonly string[]> {
  if (name === "localhost") return [name];
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<readonly Address[]>((resolve) => {
    timer = setTimeout(resolve, LOOKUP_MS_MAX, []);
  });
  const found = await Promise.race([resolver.resolve({ host: name, port: 1 }), late]);
  clearTimeout(timer);
  return found.map(({ host }) => host);
}
