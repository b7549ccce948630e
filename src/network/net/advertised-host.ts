/**
 * What a node that listens on all interfaces tells the others to dial. `0.0.0.0` is where to listen; whoever dials it
 * meets himself, and a fleet that advertises it elects nobody.
 */
import { isIPv4, isIPv6 } from "node:net";
import { isWildcardHost, parseAddress } from "../../foundation/base/address.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { type Interfaces, ownInterfaces } from "./own-interfaces.ts";

/**
 * null when `host` can be dialled as it is, else the one address of this machine that others can reach: IPv4 if there is one.
 * Rejects with CREMA_ADDRESS_UNAVAILABLE when there is none, or more than one, for then only a person can tell.
 */
export function hostToAdvertise(host: string, interfaces: Interfaces = ownInterfaces()): string | null {
  if (!isWildcardHost(host)) return null;
  const addresses = reachableHosts(host, interfaces);
  const [only] = addresses;
  if (only !== undefined && addresses.length === 1) return only;
  const found = only === undefined ? "no externally reachable address" : `several: ${addresses.join(", ")}`;
  throw new CremaError(
    "CREMA_ADDRESS_UNAVAILABLE",
    `--host ${host} listens on all addresses of this machine, which has ${found}: use --advertise to set the address that other nodes connect to`,
  );
}

/** Where others reach a socket that listens on the wildcard `host`: IPv4 addresses if there are any. */
export function reachableHosts(host: string, interfaces: Interfaces): readonly string[] {
  const reachable = Object.values(interfaces)
    .flatMap((addresses) => addresses ?? [])
    .filter(({ internal, address }) => !internal && !/^(169\.254\.|fe[89ab])/i.test(address));
  const four = reachable.filter(({ family }) => family === "IPv4");
  const chosen = four.length > 0 || host === "0.0.0.0" ? four : reachable;
  return [...new Set(chosen.map(({ address }) => address))];
}

/** A warning if the node advertises IPv6 but listens on IPv4, else null. No error, because a proxy may translate between them. */
export function addressFamilyWarning(host: string, advertise: string | null): string | null {
  if (advertise === null || !isIPv4(host) || !isIPv6(parseAddress(advertise, 1)?.host ?? "")) return null;
  return `this node advertises the IPv6 address ${advertise}, but --host ${host} accepts only IPv4 connections: use --host ::`;
}
