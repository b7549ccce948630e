/**
 * Finds clones of this node at its seeds, as when several machines boot from an image with a data directory. In a cluster of one or two
 * machines a single voter is a majority, so each clone would serve on its own. A larger cluster admits only one holder of an id.
 *
 * A node that starts at a new address checks before it opens its state, and exits if it finds a clone. Clones that meet only later may
 * both hold acknowledged writes, so they keep their data and refuse requests until only one is left.
 */

import { decodeMap } from "../../../fleet/cluster/cluster-codec.ts";
import type { ClusterMap } from "../../../fleet/cluster/cluster-map.ts";
import { isIpAddress } from "../../../fleet/cluster/founding/seed-list.ts";
import { holdersIn } from "../../../fleet/cluster/holders.ts";
import { machineCount } from "../../../fleet/cluster/machine-members.ts";
import { SeedPoller } from "../../../fleet/cluster/seeds/seed-poller.ts";
import { type Address, sameAddress } from "../../../foundation/base/address.ts";
import type { Random } from "../../../foundation/base/random.ts";
import { DEFAULT_CLUSTER_PORT, fixedSeeds } from "../../../foundation/config/options.ts";
import type { Timer } from "../../../foundation/ports/clock.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import type { NodePorts } from "../node-ports.ts";
import { waitFor } from "../wait-for.ts";
import { formerSelfAt } from "./duplicate-id-check.ts";
import type { SeekingMember } from "./member-addresses.ts";

/** The timeout at startup for the seed providers, and again for DNS. */
const LOOKUP_MS = 1_500;
const ASK_TIMEOUT_MS = 1_000;
/** The interval between checks. It outlasts the check at startup, so that a clone which exits there is never seen twice. */
const CHECK_EVERY_MS = 5_000;
const ASKED_MAX = 64;

export interface CloneWatchDeps {
  readonly node: SeekingMember;
  readonly ports: NodePorts;
  readonly calls: Rpc;
  readonly random: Random;
}

/** Checks the seeds of a node that was started from a data directory. */
export class CloneWatch {
  readonly #deps: CloneWatchDeps;
  #timer: Timer | null = null;
  /** The id conflicts that the previous check found. Each names both processes. */
  #conflicts: readonly string[] = [];
  #isReported = false;
  #isClosed = false;

  constructor(deps: CloneWatchDeps) {
    this.#deps = deps;
  }

  /** Returns a description of a clone that runs at a seed, or null if none is found. */
  async findAtStart(): Promise<string | null> {
    const { node, ports } = this.#deps;
    const stored = ports.past?.node?.map;
    if (stored == null || node.options.seeds.length === 0 || !canServeAlone(decodeMap(stored))) return null;
    const seeds = [...fixedSeeds(node.options), ...(await this.#listProviders())];
    return (await this.#conflictsAt(await this.#resolve(seeds)))[0] ?? null;
  }

  /** Checks periodically from now on. */
  start(): void {
    const { clock, options } = this.#deps.node;
    if (this.#isClosed || options.seeds.length === 0) return;
    this.#timer = clock.setTimer(CHECK_EVERY_MS, () => void this.#check());
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  async #check(): Promise<void> {
    const { node } = this.#deps;
    const { map } = node.control;
    const conflicts =
      map !== null && canServeAlone(map) ? await this.#conflictsAt(node.otherClusters.seeds) : [];
    if (this.#isClosed) return;
    const lasting = conflicts.find((conflict) => this.#conflicts.includes(conflict));
    const reason =
      lasting === undefined
        ? null
        : `${lasting}: their data directories are copies of each other. This node refuses requests and keeps its data: ` +
          "keep one of them, and start the others with an empty --data-dir";
    if (reason !== null && !this.#isReported) node.log("error", reason);
    this.#isReported = reason !== null;
    this.#conflicts = conflicts;
    node.otherClusters.cloneFound(reason);
    this.start();
  }

  async #conflictsAt(addresses: readonly Address[]): Promise<readonly string[]> {
    const { node, calls } = this.#deps;
    if (this.#isClosed) return [];
    const asked = addresses
      .filter((address) => !sameAddress(address, node.ownAddress.value))
      .slice(0, ASKED_MAX);
    const conflicts = await Promise.all(asked.map((address) => formerSelfAt(address, calls, ASK_TIMEOUT_MS)));
    return conflicts.filter((conflict) => conflict !== null);
  }

  async #listProviders(): Promise<readonly Address[]> {
    const { node, ports, random } = this.#deps;
    const { seedProviders: providers = [], providedPort: port = DEFAULT_CLUSTER_PORT } = ports;
    const { clock, log } = node;
    const poller = new SeedPoller({ providers, port, clock, random, log, onChange: () => {} });
    poller.setPace("fast");
    await waitFor(clock, () => poller.isComplete || this.#isClosed, LOOKUP_MS);
    poller.close();
    return poller.addresses;
  }

  /** Resolves the host names among `seeds`, and omits those whose lookup takes too long. */
  async #resolve(seeds: readonly Address[]): Promise<readonly Address[]> {
    const { node, ports } = this.#deps;
    const names = seeds.filter(({ host }) => !isIpAddress(host));
    const resolved: (readonly Address[])[] = [];
    for (const name of names) void ports.resolver.resolve(name).then((addresses) => resolved.push(addresses));
    await waitFor(node.clock, () => resolved.length === names.length || this.#isClosed, LOOKUP_MS);
    return [...seeds.filter(({ host }) => isIpAddress(host)), ...resolved.flat()];
  }
}

function canServeAlone(map: ClusterMap): boolean {
  return machineCount(holdersIn(map).filter(({ state }) => state !== "dead")) <= 2;
}
