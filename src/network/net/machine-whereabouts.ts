/**
 * The `Whereabouts` port on the interfaces of this machine. Who listens everywhere follows when the machine is given another address;
 * who was told to listen at one can only say that it is gone.
 */
import { isLoopbackHost, isWildcardHost } from "../../foundation/base/address.ts";
import type { Whereabouts } from "../../foundation/ports/machine.ts";
import { hostToAdvertise, reachableHosts } from "./advertised-host.ts";
import { type Interfaces, ownInterfaces } from "./own-interfaces.ts";
import type { MachineStreams } from "./streams.ts";

export class MachineWhereabouts implements Whereabouts {
  /** What was asked for. */
  readonly #bound: string;
  readonly #interfaces: () => Interfaces;
  #host: string;
  #streams: Pick<MachineStreams, "local" | "spokenFrom"> | null = null;

  /** `bound` is where to listen. Throws CREMA_ADDRESS_UNAVAILABLE when that does not tell what others shall dial. */
  constructor(bound: string, interfaces: () => Interfaces = ownInterfaces) {
    this.#bound = bound;
    this.#interfaces = interfaces;
    this.#host = hostToAdvertise(bound, interfaces()) ?? bound;
  }

  /** `streams` are bound. */
  listensOn(streams: Pick<MachineStreams, "local" | "spokenFrom">): void {
    this.#streams = streams;
    // It may have been a name.
    if (!isWildcardHost(this.#bound)) this.#host = streams.local.host;
  }

  /** An address is kept for as long as the machine has it, whatever others come. */
  look(): { readonly host: string; readonly problem: string | null } {
    const problem = this.#follow();
    return { host: this.#host, problem };
  }

  #follow(): string | null {
    const interfaces = this.#interfaces();
    const own = Object.values(interfaces).flatMap((found) => found ?? []);
    if (isLoopbackHost(this.#host) || own.some(({ address }) => address === this.#host)) return null;
    if (!isWildcardHost(this.#bound))
      return "this machine no longer has the address; with --host 0.0.0.0 a node follows address changes";
    const found = reachableHosts(this.#bound, interfaces);
    // Of several it is the one from which this machine reaches the others.
    const next = found.length > 1 ? found.find((host) => host === this.#streams?.spokenFrom) : found[0];
    if (next !== undefined) {
      this.#host = next;
      return null;
    }
    if (found.length === 0) return "this machine has no externally reachable address";
    return `this machine has several other addresses (${found.join(", ")}): choose one with --advertise`;
  }
}
