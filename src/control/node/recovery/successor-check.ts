/**
 * Before a node opens its stored state, it checks whether its cluster has continued without it. Such a cluster is called a successor.
 * This class is the probe of that check, and judges the responses. A successor that the check misses is noticed at the first handshake.
 * @see docs/decisions/0015-forced-recovery.md
 */

import { type ClusterMap, findMember } from "../../../fleet/cluster/cluster-map.ts";
import { holdersIn } from "../../../fleet/cluster/holders.ts";
import { machineOf } from "../../../fleet/cluster/machine-members.ts";
import { isLater, isSuperseded, lostAddresses } from "../../../fleet/cluster/recovery/timeline.ts";
import type { AddressFinding } from "../../../fleet/cluster/seeds/address-probe.ts";
import { type Address, sameAddress } from "../../../foundation/base/address.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import { askHistory, type HistoryState, knownHistory } from "./history-calls.ts";

/** The check queries at most this many members of the stored map, and twice as many addresses beside the seeds. */
const ASKED_MAX = 64;

export class SuccessorCheck {
  /** The machines of the stored map, and nodes that have connected since. */
  readonly addresses: Address[] = [];
  /** The latest map that anybody has returned. */
  latest: ClusterMap;
  readonly #self: NodeId;
  readonly #calls: Rpc;
  readonly #stored: ClusterMap;
  readonly #states = new Map<NodeId, HistoryState>();

  constructor(self: NodeId, calls: Rpc, stored: ClusterMap) {
    this.#self = self;
    this.#calls = calls;
    this.#stored = stored;
    this.latest = stored;
    for (const { address } of holdersIn(stored).slice(0, ASKED_MAX)) this.add(address);
    for (const address of lostAddresses(stored)) this.add(address);
  }

  /**
   * What the responses prove, or null. A member that knows a leader shows that the cluster is running, so this node's start cannot revive
   * an abandoned history. A recovery needs a surviving member, so there was none if every member still has this history. That argument
   * fails after an earlier recovery, because the machines that it removed may have recovered too.
   */
  get verdict(): "current" | "superseded" | null {
    const { latest } = this;
    if (latest !== this.#stored && isSuperseded(this.#self, this.#stored, latest)) return "superseded";
    const hasAll = holdersIn(latest).every(({ nodeId }) => nodeId === this.#self || this.#states.has(nodeId));
    const isLed = [...this.#states.values()].includes("led");
    return isLed || (hasAll && latest.recoveries === undefined) ? "current" : null;
  }

  /** Whether the first worker of this machine is still checking. The other workers wait for it, because only it has the seeds. */
  get awaitsFirstWorker(): boolean {
    const machine = findMember(this.#stored, this.#self)?.worker?.machine;
    const first = this.#stored.members.find(
      (each) => machineOf(each) === machine && each.worker?.number === 1,
    );
    return (
      first !== undefined && first.nodeId !== this.#self && this.#states.get(first.nodeId) === "starting"
    );
  }

  add(address: Address): void {
    const isKnown = this.addresses.some((known) => sameAddress(known, address));
    if (!isKnown && this.addresses.length < 2 * ASKED_MAX) this.addresses.push(address);
  }

  readonly ask = async (address: Address): Promise<AddressFinding> => {
    const finding = await askHistory(this.#calls, address, knownHistory(this.#stored));
    if (finding.type !== "node") return finding;
    const { state, map } = finding.value;
    this.#states.set(finding.remote.node, state);
    if (map?.clusterId === this.#stored.clusterId && isLater(map, this.latest)) this.latest = map;
    return finding;
  };
}
