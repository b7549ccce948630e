/**
 * The network interfaces of this machine. Listing them takes a file descriptor and memory: while the system has none to spare, they are
 * as they were listed last.
 */
// @public
import { type NetworkInterfaceInfo, networkInterfaces } from "node:os";

/** The addresses of this machine, by interface. */
export type Interfaces = Readonly<Record<string, readonly NetworkInterfaceInfo[] | undefined>>;

/** Throws only if they have never been listed. */
export class OwnInterfaces {
  readonly #list: () => Interfaces;
  #known: Interfaces | null = null;

  constructor(list: () => Interfaces = networkInterfaces) {
    this.#list = list;
  }

  now(): Interfaces {
    try {
      this.#known = this.#list();
    } catch (error) {
      if (this.#known === null) throw error;
    }
    return this.#known;
  }
}

const ofThisMachine = new OwnInterfaces();

export function ownInterfaces(): Interfaces {
  return ofThisMachine.now();
}
