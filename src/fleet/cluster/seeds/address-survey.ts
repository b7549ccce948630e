/**
 * Finds out who runs at an address, for every check that needs to know. The survey owns the seed providers, the lookup of seed names
 * and the probe, and keeps the latest finding for each address.
 *
 * @see docs/decisions/0006-cluster-founding.md
 */

import { type Address, formatAddress, sameAddress } from "../../../foundation/base/address.ts";
import type { Timer } from "../../../foundation/ports/clock.ts";
import { addressesOf, isIpAddress, SeedList } from "../founding/seed-list.ts";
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
  readonly bootstrapExpect: number;
}

/** The seeds of one node, the addresses behind them, and what runs there. */
export class AddressSurvey {
  /** null: this node has no seed providers. */
  readonly poller: SeedPoller | null;
  /** The fixed seeds, and those that the providers list. */
  readonly seeds: SeedList;
  /** Called when `seeds`, or the addresses behind one of them, may have changed. */
  onChange: () => void = () => {};
  /** Called when all seeds have been looked up. `initial` holds the addresses of the fixed seeds that are new since the last call. */
  onAllResolved: (addresses: readonly Address[], initial: readonly Address[]) => void = () => {};
  readonly #deps: AddressSurveyDeps;
  readonly #resolver: SeedResolver;
  readonly #entries = new Map<string, SurveyEntry>();
  #fixedSeeds: readonly Address[];
  /** The seeds that the last call of `onAllResolved` covered. */
  #reported: SeedList["entries"] = [];
  #timer: Timer | null = null;
  #isClosed = false;

  constructor(deps: AddressSurveyDeps) {
    this.#deps = deps;
    this.#fixedSeeds = deps.fixedSeeds;
    this.seeds = new SeedList(deps.fixedSeeds, deps.providers.length > 0 ? deps.bootstrapExpect : null);
    this.#resolver = new SeedResolver({ ...deps, seeds: this.seeds });
    const onChange = (): void => this.#setSeeds(this.#fixedSeeds);
    this.poller =
      deps.providers.length === 0 ? null : new SeedPoller({ ...deps, random: deps.random.fork(), onChange });
  }

  /** The addresses behind the seeds, except the names that are being looked up. */
  get addresses(): readonly Address[] {
    return this.seeds.entries.filter(({ found }) => found !== null).flatMap(addressesOf);
  }

  /** The seed that may lead to machines which it does not show yet, or null: a provider, the only name, or a name of several machines. */
  get groupSeed(): string | null {
    const { entries } = this.seeds;
    const name = entries.find(
      ({ seed: { host }, slots }) =>
        !isIpAddress(host) && host !== "localhost" && (entries.length === 1 || slots > 1),
    );
    return this.#deps.providers[0]?.name ?? (name === undefined ? null : formatAddress(name.seed));
  }

  /** Announces this node's address to the providers, and looks the names up now and periodically. */
  start(pace: "fast" | "slow"): void {
    this.poller?.announce(this.#deps.advertised());
    this.poller?.setPace(pace);
    this.#resolvePeriodically();
  }

  /** Adds fixed seeds, and returns a function that withdraws them. */
  addSeeds(seeds: readonly Address[]): () => void {
    const added = seeds.filter((seed) => !this.#fixedSeeds.some((known) => sameAddress(known, seed)));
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
    this.#fixedSeeds = fixedSeeds;
    this.seeds.replace([...fixedSeeds, ...(this.poller?.addresses ?? [])], this.poller?.isComplete ?? true);
    this.#resolvePeriodically();
    this.onChange();
  }

  #resolvePeriodically(): void {
    this.#timer?.cancel();
    if (this.#isClosed || this.seeds.isEmpty) return;
    this.#timer = this.#deps.clock.setTimer(RESOLVE_MS, () => this.#resolvePeriodically());
    void this.#resolveAll();
  }

  /** Looks up each name separately, so that a slow one delays no other. */
  async #resolveAll(): Promise<void> {
    const { entries } = this.seeds;
    await Promise.all(
      entries.map(async ({ seed }) => {
        // A provider may list hundreds of addresses, which stand for themselves.
        if (this.poller !== null && isIpAddress(seed.host)) return;
        this.seeds.resolve(seed, await this.#resolver.resolve(seed));
        if (!this.#isClosed) this.onChange();
      }),
    );
    // A list that has been replaced meanwhile is reported by its own lookup.
    if (this.#isClosed || entries !== this.seeds.entries) return;
    const initial = entries.filter(
      (each) =>
        !this.#reported.includes(each) &&
        !this.poller?.addresses.some((listed) => sameAddress(listed, each.seed)),
    );
    this.#reported = entries;
    this.onAllResolved(
      entries.flatMap(({ found }) => found ?? []),
      initial.flatMap(({ found }) => found ?? []),
    );
  }
}
