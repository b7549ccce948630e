/**
 * Questions to the system's resolver, few at a time. Each blocks a thread of the pool that also writes to the disk: with DNS servers
 * that do not answer, as many questions as there are names would stop the store of this node for as long.
 */
import { lookup } from "node:dns";
import type { NameDone } from "../transport/name-cache.ts";

/** Of the four threads that Node.js has by default. */
const AT_ONCE_MAX = 2;

export class NameLookups {
  readonly #ask: (host: string, done: NameDone) => void;
  /** Who waits for the answer to each name. */
  readonly #waiting = new Map<string, NameDone[]>();
  readonly #queue: string[] = [];
  #running = 0;

  constructor(ask: (host: string, done: NameDone) => void) {
    this.#ask = ask;
  }

  /** All addresses of `host`. Asked once for all who ask meanwhile. */
  readonly lookUp = (host: string, done: NameDone): void => {
    const others = this.#waiting.get(host);
    if (others !== undefined) {
      others.push(done);
      return;
    }
    this.#waiting.set(host, [done]);
    this.#queue.push(host);
    this.#askNext();
  };

  #askNext(): void {
    if (this.#running >= AT_ONCE_MAX) return;
    const host = this.#queue.shift();
    if (host === undefined) return;
    this.#running++;
    this.#ask(host, (error, addresses) => {
      this.#running--;
      const all = this.#waiting.get(host) ?? [];
      this.#waiting.delete(host);
      this.#askNext();
      for (const done of all) done(error, addresses);
    });
  }
}

/** One for the process, as its threads are. IPv4 and IPv6, in the system's order, hosts file included. */
export const SYSTEM_LOOKUPS = new NameLookups((host, done) => {
  lookup(host, { all: true }, (error, found) => {
    done(error, error === null ? found.map(({ address }) => address) : []);
  });
});
