/**
 * What this node tells others to dial. Machines get other addresses while nodes run (DHCP, a virtual machine that is resumed elsewhere),
 * so it is looked at again and again; whoever goes on naming the old one is suspected and joins anew without end.
 */
import { type Address, formatAddress, parseAddress } from "../../../foundation/base/address.ts";
import { assert } from "../../../foundation/base/assert.ts";
import type { NodeOptions } from "../../../foundation/config/options.ts";
import type { Clock, Timer } from "../../../foundation/ports/clock.ts";
import type { Whereabouts } from "../../../foundation/ports/machine.ts";

const LOOK_EVERY_MS = 2_000;

export interface OwnAddressDeps {
  readonly clock: Clock;
  /** What it is at the start. */
  readonly address: Address;
  /** null: it is what the user said, and stays so. */
  readonly whereabouts: Whereabouts | null;
  readonly onMoved: (previous: Address) => void;
  readonly log: (level: "info" | "warn", message: string) => void;
}

export class OwnAddress {
  readonly #parts: OwnAddressDeps;
  #address: Address;
  #problem: string | null = null;
  #timer: Timer | null = null;

  constructor(parts: OwnAddressDeps) {
    this.#parts = parts;
    this.#address = parts.address;
  }

  get value(): Address {
    return this.#address;
  }

  /** Why nobody reaches this node where it says it is, for people; null when nothing is known to be wrong. */
  get problem(): string | null {
    return this.#problem;
  }

  start(): void {
    const { whereabouts, clock } = this.#parts;
    if (whereabouts === null) return;
    this.#timer = clock.setTimer(LOOK_EVERY_MS, () => {
      this.start();
      this.#look(whereabouts);
    });
  }

  close(): void {
    this.#timer?.cancel();
  }

  #look(whereabouts: Whereabouts): void {
    const { log, onMoved } = this.#parts;
    const { host, problem: reason } = whereabouts.look();
    const previous = this.#address;
    const problem =
      reason === null ? null : `this node is unreachable at ${formatAddress(previous)}: ${reason}`;
    if (problem !== this.#problem) {
      if (problem !== null) log("warn", problem);
      else if (host === previous.host) log("info", `address ${host} is available on this machine again`);
      this.#problem = problem;
    }
    if (host === previous.host) return;
    this.#address = { host, port: previous.port };
    onMoved(previous);
  }
}

/** What others dial to reach a node that listens at `bound`. */
export function advertisedAddress(
  options: Pick<NodeOptions, "advertise">,
  bound: Address,
  whereabouts: Whereabouts | null,
): Address {
  if (options.advertise === null) return { host: whereabouts?.look().host ?? bound.host, port: bound.port };
  const address = parseAddress(options.advertise, bound.port);
  assert(address !== null, "options were resolved", { advertise: options.advertise });
  return address;
}
