/**
 * What the seeds stand for, seen from this node.
 *
 * And a node must recognise its own name. Debian, Ubuntu and cloud-init write `127.0.1.1 <own name>` into the hosts file, so the name
 * that leads the others to this node leads this node to an address where nobody listens. It would take itself for a stranger to its
 * own list, and a fleet of such machines would never found a cluster.
 */

import {
  type Address,
  isLoopbackHost,
  isWildcardHost,
  sameAddress,
} from "../../../foundation/base/address.ts";
import type { Machine } from "../../../foundation/ports/machine.ts";
import type { Resolver } from "../../../network/transport/network.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import { probe } from "../seeds/address-probe.ts";
import { isIpAddress, type SeedList, sameSeeds } from "./seed-list.ts";

/** On the machine itself an answer takes no time. */
const ANSWER_WITHIN_MS = 1_000;

export interface SeedResolverParts {
  readonly resolver: Resolver;
  readonly calls: Rpc;
  readonly machine: Machine;
  /** Where this node listens. */
  readonly bound: Address;
  /** What it tells others to dial. */
  readonly advertised: () => Address;
  readonly seeds: SeedList;
}

export class SeedResolver implements Resolver {
  readonly #parts: SeedResolverParts;
  /** One of the seeds leads here. */
  #isAsked = false;
  /** It is known which. */
  #isFound = false;
  /** Names that are being looked at. */
  #judging = 0;

  constructor(parts: SeedResolverParts) {
    this.#parts = parts;
  }

  async resolve(seed: Address): Promise<readonly Address[]> {
    const found = await this.#lookUp(seed);
    if (!this.#mayBeOwn(seed) || !this.#leadsAstray(found)) return found;
    this.#judging++;
    const isOwn = await this.#isOwnName(seed, found);
    this.#judging--;
    if (isOwn) this.#isFound = true;
    return isOwn ? [this.#parts.bound] : found;
  }

  /**
   * A process that was given the list `theirs` has asked this one, which has no cluster yet. If the lists are the same, one of the seeds
   * leads here. True when the names should be looked at again for that: some lead astray, and none was found to be this node's.
   */
  askedBy(theirs: readonly string[]): boolean {
    if (this.#isFound || this.#judging > 0) return false;
    const { texts, entries } = this.#parts.seeds;
    this.#isAsked ||= sameSeeds(theirs, texts);
    return (
      this.#isAsked &&
      entries.some(({ seed, found }) => this.#mayBeOwn(seed) && this.#leadsAstray(found ?? []))
    );
  }

  #lookUp(seed: Address): Promise<readonly Address[]> {
    return this.#parts.resolver.resolve(seed).catch(() => []);
  }

  #mayBeOwn({ host, port }: Address): boolean {
    const { bound } = this.#parts;
    return port === bound.port && !isIpAddress(host) && host !== "localhost" && !isWildcardHost(bound.host);
  }

  /**
   * Whether `seed` is the name of this node, though it leads elsewhere on this machine. Other nodes may run on the machine, with names and
   * addresses of their own, and perhaps not yet: so it takes more than an address where nobody answers.
   */
  async #isOwnName(seed: Address, found: readonly Address[]): Promise<boolean> {
    if (!(await this.#isDeserted(found))) return false;
    const { machine, advertised, bound } = this.#parts;
    const { host } = seed;
    if (host === advertised().host) return true;
    if (machine.names.some((name) => host === name || host.startsWith(`${name}.`))) return true;
    // Who listens where others reach it shares a list only with others that do: none of them is at a loopback address.
    if (!isLoopbackHost(bound.host) && found.every((address) => isLoopbackHost(address.host))) return true;
    return this.#isAsked && (await this.#isOnlyDeserted(seed));
  }

  /** Leads to this machine, but not to where this node listens. */
  #leadsAstray(found: readonly Address[]): boolean {
    const { machine, bound } = this.#parts;
    const local = new Set(machine.addresses().map(({ host }) => host));
    return (
      found.length > 0 &&
      found.every(({ host }) => host !== bound.host && (isLoopbackHost(host) || local.has(host)))
    );
  }

  async #isDeserted(addresses: readonly Address[]): Promise<boolean> {
    const found = await Promise.all(
      addresses.map((each) => probe(this.#parts.calls, each, ANSWER_WITHIN_MS)),
    );
    return found.every(({ type }) => type === "refused");
  }

  /** No other name of the list leads to a place of this machine where nobody answers. */
  async #isOnlyDeserted(seed: Address): Promise<boolean> {
    const doubtful = await Promise.all(
      this.#parts.seeds.entries.map(async ({ seed: other }) => {
        if (sameAddress(other, seed) || !this.#mayBeOwn(other)) return false;
        const found = await this.#lookUp(other);
        return found.length === 0 || (this.#leadsAstray(found) && (await this.#isDeserted(found)));
      }),
    );
    return !doubtful.some((each) => each);
  }
}
