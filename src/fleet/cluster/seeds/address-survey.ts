/**
 * Finds out who runs at an address, for every check that needs to know. The survey owns the seed providers, the lookup of seed names
 * and the probe, and keeps the latest finding for each address.
 *
 * @see docs/decisions/0006-cluster-founding.md
 */

import { type Address, formatAddress, sameAddress } from "../../../foundation/base/address.ts";
import type { Timer } from "../../../foundation/ports/clock.ts";
import { isIpAddress, machinesAmong } from "../founding/seed-list.ts";
import { SeedResolver, type SeedResolverParts } from "../founding/seed-resolver.ts";
import { type AddressFinding, probe } from "./address-probe.ts";
import { SeedPoller, type SeedPollerDeps } from "./seed-poller.ts";

/** The names among the seeds are looked up this often. */
const RESOLVE_MS = 10_000;

/** The survey's findings for one address. */
export interface SurveyEntry {
  /** The time at which the probe in progress began. */
  askedAtMs?: number | undefined;
  /** The latest finding, and the one before it. */
  finding?: AddressFinding;
  previous?: AddressFinding | undefined;
  /** The cluster that the address has named last. Failed probes leave it unchanged. */
  clusterId?: string | null;
}

export interface AddressSurveyDeps
  extends Omit<SeedResolverParts, "seeds">,
    Omit<SeedPollerDeps, "onChange"> {
  readonly fixedSeeds: readonly Address[];
}

/** The seeds of one node, the addresses behind them, and what runs there. */
export class AddressSurvey {
  /** null: this node has no seed providers. */
  readonly poller: SeedPoller | null;
  /** The fixed seeds, and those that the providers list. */
  seeds: readonly Address[];
  /** Called when `seeds` has changed, by the providers or by {@link addSeeds}. */
  onSeeds: (isByProviders: boolean) => void = () => {};
  onResolved: (seed: Address, addresses: readonly Address[]) => void = () => {};
  /** Called when all seeds have been looked up. `initial` holds the addresses of the fixed seeds that are new since the last call. */
  onAllResolved: (addresses: readonly Address[], initial: readonly Address[]) => void = () => {};
  readonly #deps: AddressSurveyDeps;
  readonly #resolver: SeedResolver;
  readonly #behind = new WeakMap<Address, readonly Address[]>();
  readonly #entries = new Map<string, SurveyEntry>();
  #fixedSeeds: readonly Address[];
  /** The seeds that the last call of `onAllResolved` covered. */
  #resolvedSeeds: readonly Address[] = [];
  #timer: Timer | null = null;
  #isClosed = false;

  constructor(deps: AddressSurveyDeps) {
    this.#deps = deps;
    this.#fixedSeeds = deps.fixedSeeds;
    this.seeds = deps.fixedSeeds;
    this.#resolver = new SeedResolver({ ...deps, seeds: () => this.seeds });
    const onChange = (): void => this.#setSeeds(this.#fixedSeeds);
    this.poller =
      deps.providers.length === 0 ? null : new SeedPoller({ ...deps, random: deps.random.fork(), onChange });
  }

  get hasSeeds(): boolean {
    return this.seeds.length > 0 || this.poller !== null;
  }

  /** The addresses behind the seeds. A name that has led nowhere stands for itself, and one that is being looked up is left out. */
  get addresses(): readonly Address[] {
    return this.seeds.flatMap((seed) => {
      const found = isIpAddress(seed.host) ? [seed] : this.#behind.get(seed);
      return found?.length === 0 ? seed : (found ?? []);
    });
  }

  /** Whether every provider has answered, and every name has been looked up. */
  get isListed(): boolean {
    const isResolved = this.seeds.every((seed) => isIpAddress(seed.host) || this.#behind.has(seed));
    return isResolved && this.poller?.isComplete !== false;
  }

  /** The seed that may lead to machines which it does not show yet, or null: a provider, the only name, or a name of several machines. */
  get groupSeed(): string | null {
    const isOnly = new Set(this.seeds.map(formatAddress)).size === 1;
    const name = this.seeds
      .filter(({ host }) => !isIpAddress(host) && host !== "localhost")
      .find((seed) => isOnly || machinesAmong(this.#behind.get(seed) ?? []) > 1);
    return this.#deps.providers[0]?.name ?? (name === undefined ? null : formatAddress(name));
  }

  /** Announces this node's address to the providers, and looks the names up now and periodically. */
  start(pace: "fast" | "slow"): void {
    this.poller?.announce(this.#deps.advertised());
    this.poller?.setPace(pace);
    this.#resolvePeriodically();
  }

  /** Adds fixed seeds, and returns a function that withdraws them. */
  addSeeds(seeds: readonly Address[]): () => void {
    const added = seeds.filter((seed) => !this.seeds.some((known) => sameAddress(known, seed)));
    if (added.length === 0) return () => {};
    this.#setSeeds([...this.#fixedSeeds, ...added]);
    return () => this.#setSeeds(this.#fixedSeeds.filter((seed) => !added.includes(seed)));
  }

  /** Polls the providers and looks the names up now. */
  async refresh(): Promise<void> {
    await this.poller?.refresh();
    if (!this.#isClosed) await this.#resolveAll();
  }

  /** @see SeedResolver.askedBy */
  askedBy(theirSeeds: readonly string[]): void {
    if (this.#resolver.askedBy(theirSeeds)) this.#resolvePeriodically();
  }

  at(address: Address): SurveyEntry {
    const entry = this.#entries.get(formatAddress(address)) ?? {};
    this.#entries.set(formatAddress(address), entry);
    return entry;
  }

  /** Probes `address`, unless a probe is in progress there. `ask` replaces the usual call. */
  async look(address: Address, ask?: (to: Address) => Promise<AddressFinding>): Promise<void> {
    const entry = this.at(address);
    if (entry.askedAtMs !== undefined) return;
    entry.askedAtMs = this.#deps.clock.nowMs();
    const finding = await (ask?.(address) ?? probe(this.#deps.calls, address));
    Object.assign(entry, { askedAtMs: undefined, finding, previous: entry.finding });
    if (finding.type === "node") entry.clusterId = finding.remote.clusterId;
  }

  /** Forgets all findings except those for `kept`. */
  forget(kept: readonly Address[]): void {
    const texts = new Set(kept.map(formatAddress));
    for (const text of this.#entries.keys()) if (!texts.has(text)) this.#entries.delete(text);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.poller?.close();
  }

  #setSeeds(fixedSeeds: readonly Address[]): void {
    if (this.#isClosed) return;
    const isByProviders = fixedSeeds === this.#fixedSeeds;
    this.#fixedSeeds = fixedSeeds;
    this.seeds = [...fixedSeeds, ...(this.poller?.addresses ?? [])];
    this.#resolver.prune();
    this.#resolvePeriodically();
    this.onSeeds(isByProviders);
  }

  #resolvePeriodically(): void {
    this.#timer?.cancel();
    if (this.#isClosed || !this.hasSeeds) return;
    this.#timer = this.#deps.clock.setTimer(RESOLVE_MS, () => this.#resolvePeriodically());
    void this.#resolveAll();
  }

  /** Looks up each name separately, so that a slow one delays no other. */
  async #resolveAll(): Promise<void> {
    const { seeds } = this;
    const found = await Promise.all(
      seeds.map(async (seed) => {
        // A provider may list hundreds of addresses, which stand for themselves.
        if (this.poller !== null && isIpAddress(seed.host)) return [seed];
        const addresses = await this.#resolver.resolve(seed);
        this.#behind.set(seed, addresses);
        if (!this.#isClosed) this.onResolved(seed, addresses);
        return addresses;
      }),
    );
    // A slow lookup must not bring back an older list.
    if (this.#isClosed || seeds !== this.seeds) return;
    const initial = this.#fixedSeeds
      .filter((seed) => !this.#resolvedSeeds.includes(seed))
      .flatMap((seed) => found[seeds.indexOf(seed)] ?? []);
    this.#resolvedSeeds = seeds;
    this.onAllResolved(found.flat(), initial);
  }
}
