/**
 * Before a node opens its stored state, it checks whether its cluster has continued without it. Such a cluster is called a
 * successor. The node queries the machines in its stored map, the addresses that its seeds and providers list now, and nodes that
 * connect meanwhile. It neither votes nor serves until the check ends.
 *
 * Every wait is bounded, because a fleet must start by itself after a power loss even if some machines do not respond. A
 * successor that this check misses is noticed at the first handshake with it.
 *
 * @see docs/decisions/0015-forced-recovery.md
 */

import { type ClusterMap, findMember, type MapMember } from "../../../fleet/cluster/cluster-map.ts";
import type { Listening } from "../../../fleet/cluster/founding/listening.ts";
import { isIpAddress } from "../../../fleet/cluster/founding/seed-list.ts";
import { holdersIn } from "../../../fleet/cluster/holders.ts";
import { machineAddress } from "../../../fleet/cluster/machine-members.ts";
import { isLater, isSuperseded, lostAddresses } from "../../../fleet/cluster/recovery/timeline.ts";
import { SeedPoller } from "../../../fleet/cluster/seeds/seed-poller.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { type Address, formatAddress, sameAddress } from "../../../foundation/base/address.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import type { Random } from "../../../foundation/base/random.ts";
import { DEFAULT_CLUSTER_PORT, fixedSeeds } from "../../../foundation/config/options.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import type { OwnAddress } from "../membership/own-address.ts";
import type { NodePorts } from "../node-ports.ts";
import { askHistory, type HistoryState, knownHistory } from "./history-calls.ts";

/** An address that has not answered for this long counts as dead. */
const SILENCE_MS = 1_500;
const RETRY_MS = 250;
/**
 * Seeds and providers are consulted only after this time. A member of a running cluster responds sooner, which saves the call to
 * the providers.
 */
const SEEDS_AFTER_MS = 100;
/** The longest wait for providers and DNS. It allows for two calls that time out, and a third. */
const LOOKUP_MS_MAX = 30_000;
/** The check queries at most this many members of the stored map, and twice as many addresses in total. */
const ASKED_MAX = 64;

export interface SuccessorCheckDeps {
  readonly node: Member & { readonly ownAddress: OwnAddress };
  readonly ports: Pick<NodePorts, "seedProviders" | "providedPort" | "resolver">;
  readonly calls: Rpc;
  readonly listening: Listening;
  readonly random: Random;
}

interface Asked {
  readonly address: Address;
  readonly sinceMs: number;
  nextAtMs: number;
  /** The state that the node has reported, or null if it has not responded yet. */
  state: HistoryState | null;
}

export class SuccessorCheck {
  readonly #deps: SuccessorCheckDeps;
  readonly #stored: ClusterMap;
  /** The latest map that anybody has returned. */
  #latest: ClusterMap;
  readonly #asked = new Map<string, Asked>();
  readonly #answered = new Set<NodeId>();
  /**
   * Whether a responding member knows a leader. The cluster is then already running, so this node's start cannot revive an
   * abandoned history.
   */
  #isLed = false;
  #poller: SeedPoller | null = null;
  #lookups = 0;

  constructor(deps: SuccessorCheckDeps, stored: ClusterMap) {
    this.#deps = deps;
    this.#stored = stored;
    this.#latest = stored;
  }

  /** What the check is waiting for. */
  get waitingFor(): string {
    const problems = this.#poller?.isComplete === false ? this.#poller.problems : [];
    return ["this node is checking whether its cluster has gone on without it", ...problems].join("; ");
  }

  /** Resolves with the map that supersedes the stored one, or with null if the node may open its state. */
  async run(): Promise<ClusterMap | null> {
    const { clock, lifecycle, log, waitFor } = this.#deps.node;
    const startMs = clock.nowMs();
    for (const { address } of holdersIn(this.#stored).slice(0, ASKED_MAX)) this.add(address);
    for (const address of lostAddresses(this.#stored)) this.add(address);
    const isOver = (): boolean => lifecycle.isClosed || this.#successor !== null || this.#isConclusive;
    if (!(await waitFor(isOver, SEEDS_AFTER_MS))) this.#listSeeds();
    const isExhausted = (): boolean => {
      this.#askAll();
      const hasListed = this.#lookups === 0 && this.#poller?.isComplete !== false && !this.#awaitsFirstWorker;
      return (hasListed || clock.nowMs() - startMs >= LOOKUP_MS_MAX) && this.#hasHeardAll;
    };
    await waitFor(() => isOver() || isExhausted(), Number.POSITIVE_INFINITY);
    if (!isOver() && this.#poller?.isComplete === false)
      log("warn", `starting without a check for a later recovery: ${this.#poller.problems.join("; ")}`);
    this.#poller?.close();
    return this.#successor;
  }

  /** Adds `address` to the nodes that the check queries. */
  add(address: Address): void {
    const { clock, ownAddress } = this.#deps.node;
    const key = formatAddress(address);
    if (this.#asked.has(key) || this.#asked.size >= 2 * ASKED_MAX || sameAddress(address, ownAddress.value))
      return;
    const asked = { address, sinceMs: clock.nowMs(), nextAtMs: 0, state: null };
    this.#asked.set(key, asked);
    void this.#ask(asked);
  }

  get #successor(): ClusterMap | null {
    const latest = this.#latest;
    return latest !== this.#stored && isSuperseded(this.#deps.node.nodeId, this.#stored, latest)
      ? latest
      : null;
  }

  /**
   * Whether the responses so far rule out a successor. A recovery needs a surviving member, so there was none if every member
   * still has this history. That argument fails after an earlier recovery, because the machines that it removed may have
   * recovered too.
   */
  get #isConclusive(): boolean {
    const { recoveries } = this.#latest;
    const hasAnswered = ({ nodeId }: MapMember): boolean =>
      nodeId === this.#deps.node.nodeId || this.#answered.has(nodeId);
    return this.#isLed || (recoveries === undefined && holdersIn(this.#latest).every(hasAnswered));
  }

  /**
   * Whether every address has responded or timed out, and the listening period is over. During that period, members of a
   * successor can reach this node at its old address.
   */
  get #hasHeardAll(): boolean {
    const nowMs = this.#deps.node.clock.nowMs();
    const isSettled = ({ state, sinceMs }: Asked): boolean => state !== null || nowMs - sinceMs >= SILENCE_MS;
    return this.#deps.listening.isOver && [...this.#asked.values()].every(isSettled);
  }

  /**
   * The query to the first worker of this machine, or undefined if this node is that worker. The other workers wait for it,
   * because only it has the seeds and providers.
   */
  get #firstWorker(): Asked | undefined {
    const member = findMember(this.#stored, this.#deps.node.nodeId);
    if (member === null || (member.worker?.number ?? 1) === 1) return undefined;
    return this.#asked.get(formatAddress(machineAddress(this.#stored, member)));
  }

  get #awaitsFirstWorker(): boolean {
    return this.#firstWorker?.state === "starting";
  }

  #askAll(): void {
    const nowMs = this.#deps.node.clock.nowMs();
    const firstWorker = this.#firstWorker;
    for (const asked of this.#asked.values())
      if (asked.nextAtMs <= nowMs && (asked.state === null || asked === firstWorker)) void this.#ask(asked);
  }

  async #ask(asked: Asked): Promise<void> {
    const { calls, node } = this.#deps;
    asked.nextAtMs = Number.POSITIVE_INFINITY;
    const answer = await askHistory(calls, asked.address, knownHistory(this.#stored));
    asked.nextAtMs = node.clock.nowMs() + RETRY_MS;
    if (answer === null) return;
    const { remote, state, map } = answer;
    asked.state = state;
    this.#answered.add(remote.node);
    if (map !== null && isLater(map, this.#latest)) this.#latest = map;
    this.#isLed ||= state === "led";
  }

  #listSeeds(): void {
    const { node, ports, random } = this.#deps;
    const { seedProviders: providers = [], providedPort: port = DEFAULT_CLUSTER_PORT } = ports;
    this.#addSeeds(fixedSeeds(node.options));
    if (providers.length === 0) return;
    const onChange = (): void => this.#addSeeds(poller.addresses);
    const poller = new SeedPoller({ providers, port, clock: node.clock, random, log: node.log, onChange });
    this.#poller = poller;
    poller.announce(node.ownAddress.value);
    poller.setPace("fast");
  }

  #addSeeds(seeds: readonly Address[]): void {
    const { resolver } = this.#deps.ports;
    const members = new Set(this.#stored.members.map(({ address }) => formatAddress(address)));
    for (const seed of seeds.filter((each) => !members.has(formatAddress(each)))) {
      if (isIpAddress(seed.host)) {
        this.add(seed);
        continue;
      }
      this.#lookups++;
      // A name that does not resolve is queried anyway, and times out like a dead address.
      void resolver
        .resolve(seed)
        .catch(() => [seed])
        .then((addresses) => {
          this.#lookups--;
          for (const address of addresses) this.add(address);
        });
    }
  }
}
