/**
 * The configured seeds and the addresses behind them. The list decides how many processes may have a say in a founding,
 * so it is counted conservatively: never fewer slots than there can be processes.
 */
import { type Address, formatAddress, sameAddress } from "../../../foundation/base/address.ts";
import type { BootNonce } from "../../../foundation/base/ids.ts";

interface ConfiguredSeed {
  readonly seed: Address;
  /** The addresses that a lookup has found last. It is null before the first lookup of a name, and empty if none has succeeded. */
  found: readonly Address[] | null;
  /** How many processes it can stand for: never shrinks, so that a name that loses records cannot shrink a majority. */
  slots: number;
}

/** Tells which process answered at an address (by its text), or null. */
export type ProcessAt = (address: string) => BootNonce | null;

/**
 * A seed counts one slot, or as many as its name has addresses of one family: a name with an IPv4 and an IPv6 address
 * is one machine, a name with three IPv4 addresses is three.
 */
export class SeedList {
  /** Lower case, sorted, without duplicates: equal for equal lists, however they were written down. */
  texts: readonly string[];
  /** The list comes from providers: it changes, and differs between nodes. @see docs/decisions/0006-cluster-founding.md */
  readonly isProvided: boolean;
  #entries: readonly ConfiguredSeed[] = [];
  #isComplete = false;

  /** `expected`: for a list from providers, the nodes needed to found. Such nodes compare this number instead of their lists. */
  constructor(seeds: readonly Address[], expected: number | null = null) {
    this.isProvided = expected !== null;
    this.texts = [`a provider with --bootstrap-expect ${expected}`];
    this.replace(seeds, !this.isProvided);
  }

  /** Takes a new list, and keeps what is known of the seeds that stay. `isComplete` says that every provider has answered. */
  replace(seeds: readonly Address[], isComplete: boolean): void {
    const before = new Map(this.#entries.map((each) => [formatAddress(each.seed), each]));
    const after = new Map<string, ConfiguredSeed>();
    for (const { host, port } of seeds) {
      const seed = { host: host.toLowerCase(), port };
      const text = formatAddress(seed);
      after.set(text, before.get(text) ?? { seed, found: isIpAddress(host) ? [seed] : null, slots: 1 });
    }
    this.#entries = [...after.values()];
    this.#isComplete = isComplete;
    if (!this.isProvided) this.texts = [...after.keys()].sort();
  }

  get entries(): readonly Readonly<ConfiguredSeed>[] {
    return this.#entries;
  }

  /** The node was given no seeds. A provider that lists nobody yet is still a seed. */
  get isEmpty(): boolean {
    return this.#entries.length === 0 && !this.isProvided;
  }

  /** Processes that may have a say: a majority of this number founds. */
  get slotCount(): number {
    return this.#entries.reduce((sum, { slots }) => sum + slots, 0);
  }

  /** Every provider has answered, and every name was looked up at least once. Before that the slots are not known. */
  get isResolved(): boolean {
    return this.#isComplete && this.#entries.every(({ found }) => found !== null);
  }

  /** Records what a lookup of `seed` has found. A lookup that finds nothing keeps what was known. */
  resolve(seed: Address, addresses: readonly Address[]): void {
    const known = this.#entries.find((each) => sameAddress(each.seed, seed));
    if (known === undefined) return;
    known.found = addresses.length > 0 ? addresses : (known.found ?? []);
    // An IPv4 and an IPv6 address may be one machine.
    const texts = [...new Set(known.found.map(formatAddress))];
    const familySix = texts.filter((text) => text.startsWith("[")).length;
    known.slots = Math.max(known.slots, familySix, texts.length - familySix);
  }

  /**
   * Addresses that may still hide a process that has not answered: those of every seed of which neither all addresses
   * nor as many processes as it has slots have answered.
   */
  unanswered(processAt: ProcessAt): string[] {
    return this.#entries.flatMap((entry) => {
      const texts = addressesOf(entry).map(formatAddress);
      const answered = new Set(texts.map(processAt).filter((boot) => boot !== null));
      return answered.size < entry.slots ? texts.filter((text) => processAt(text) === null) : [];
    });
  }
}

/** Returns the addresses behind a seed. A name that has led nowhere stands for itself. */
export function addressesOf({ seed, found }: Readonly<ConfiguredSeed>): readonly Address[] {
  return found === null || found.length === 0 ? [seed] : found;
}

/** Whether two normalised lists are equal. */
export function sameSeeds(left: readonly string[], right: readonly string[]): boolean {
  return left.length === right.length && left.every((text, at) => text === right[at]);
}

/** Whether `host` is an address, and not a name that may lead to many. */
export function isIpAddress(host: string): boolean {
  return host.includes(":") || /^\d{1,3}(\.\d{1,3}){3}$/.test(host);
}
