/**
 * Members may advertise names. What a name led to last is used until it leads elsewhere: neither a resolver that fails, nor one
 * that is slow, nor a name that is gone for the moment takes away a member that lives. An address that belongs to somebody else by now does no
 * harm, for pings and handshakes say whom they look for.
 */
// @public
import { isLinkLocalHost } from "../../foundation/base/address.ts";

/** After so long a name is looked up again, when it is needed. */
const FRESH_MS = 10_000;
/** More than a cluster has members. */
const NAMES_MAX = 8_192;

/** `addresses` is empty exactly when there is an error, or when there is none that can be used. */
export type NameDone = (error: Error | null, addresses: readonly string[]) => void;

export interface NameCacheOptions {
  readonly lookUp: (name: string, done: NameDone) => void;
  readonly nowMs: () => number;
  /** Looking up `name` has failed, and it is still taken for `address`. Told once, until there is an answer again. */
  readonly onStale?: (name: string, address: string, error: Error) => void;
}

interface KnownName {
  addresses: readonly string[];
  /** Where a connection was established last. */
  reached: string | null;
  askedAtMs: number;
  /** The last look-up failed. */
  isDoubtful: boolean;
}

export class NameCache {
  readonly #options: NameCacheOptions;
  readonly #known = new Map<string, KnownName>();

  constructor(options: NameCacheOptions) {
    this.#options = options;
  }

  /** The addresses of `name`, the likeliest first. At once, unless it was never known. */
  find(name: string, done: NameDone): void {
    const { lookUp, nowMs } = this.#options;
    const known = this.#known.get(name);
    if (known === undefined) {
      lookUp(name, (error, found) => {
        if (error === null) this.#remember(name, found);
        done(error, this.#addressesOf(name));
      });
      return;
    }
    if (nowMs() - known.askedAtMs >= FRESH_MS) this.#renew(name, known);
    done(null, this.#addressesOf(name));
  }

  /** A connection to `name` was established at `address`: datagrams go there first, too. */
  reached(name: string, address: string): void {
    const known = this.#known.get(name);
    if (known?.addresses.includes(address) === true) known.reached = address;
  }

  /** Nobody waits for it: until there is an answer the last one holds. */
  #renew(name: string, known: KnownName): void {
    const { lookUp, nowMs, onStale } = this.#options;
    known.askedAtMs = nowMs();
    lookUp(name, (error, found) => {
      const [address] = this.#addressesOf(name);
      if (error === null) this.#remember(name, found);
      else if (!known.isDoubtful && address !== undefined) onStale?.(name, address, error);
      known.isDoubtful = error !== null;
    });
  }

  /** Link-local IPv6 addresses are left out: they say nothing without an interface. */
  #remember(name: string, found: readonly string[]): void {
    const addresses = found.filter((address) => !isLinkLocalHost(address));
    if (addresses.length === 0) return;
    const known = this.#known.get(name);
    if (known !== undefined) {
      known.addresses = addresses;
      return;
    }
    const [oldest] = this.#known.keys();
    if (this.#known.size >= NAMES_MAX && oldest !== undefined) this.#known.delete(oldest);
    this.#known.set(name, { addresses, reached: null, askedAtMs: this.#options.nowMs(), isDoubtful: false });
  }

  #addressesOf(name: string): readonly string[] {
    const known = this.#known.get(name);
    if (known === undefined) return [];
    const { addresses, reached } = known;
    if (reached === null || addresses[0] === reached || !addresses.includes(reached)) return addresses;
    return [reached, ...addresses.filter((address) => address !== reached)];
  }
}
