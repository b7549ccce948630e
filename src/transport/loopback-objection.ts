/**
 * A node that tells others to dial 127.0.0.1 leads each of them to itself. Whoever comes from another machine with such an address
 * is refused before it is asked anything: as a member it would be declared dead and join again without end.
 */
import { type Address, formatAddress, isLoopbackHost } from "../base/address.ts";
import type { Connection } from "../ports/ports.ts";
import type { Objection } from "./handshake.ts";

/** Why nobody here could dial the node behind `connection` at `advertised`; null when that is not known. */
export function objectionToLoopback(advertised: Address, connection: Connection): Objection | null {
  if (!isLoopbackHost(advertised.host) || connection.isLocal) return null;
  return {
    code: "CREMA_ADDRESS_UNAVAILABLE",
    message:
      `a node on ${connection.remote.host} tells others to dial ${formatAddress(advertised)}, which leads each machine to itself: ` +
      "start it with --host and the address of its machine",
  };
}
