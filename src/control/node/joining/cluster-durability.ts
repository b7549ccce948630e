/**
 * Decides whether a cluster keeps its data on disk, and stores that decision in the cluster map.
 *
 * The setting `disk` is stored once every member with data has a data directory, which is at once if the founders have one. Until then
 * the members derive the answer for a joining node from their disks, so that no node slips in before the setting exists.
 * @see docs/decisions/0006-cluster-founding.md
 */

import { type ClusterMap, findMember, type MapMember } from "../../../fleet/cluster/cluster-map.ts";
import { holdersIn } from "../../../fleet/cluster/holders.ts";
import { DURABILITY, type Durability, durabilityOf } from "../../../fleet/cluster/settings/durability.ts";
import { askMembers } from "../../../fleet/member/ask-members.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { RETRY_MS } from "../../../foundation/base/backoff.ts";
import { CLUSTER_VERSION_MIN } from "../../../foundation/base/cluster-version.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import { IDLE } from "../../../foundation/scheduler/tasks.ts";
import { defineQuery } from "../../../network/transport/call.ts";

/** Asks a member whether it has a data directory. */
const HAS_DISK = defineQuery("node.has-disk", { response: wire.flag });

export class ClusterDurability {
  readonly #node: Member;
  /** The members for which the last attempt has ended, and the time of the next attempt for the same members. */
  #tried: { readonly members: readonly MapMember[]; readonly retryAtMs: number } | null = null;
  #isStoring = false;

  constructor(node: Member) {
    this.#node = node;
    node.calls.handle(HAS_DISK, () => node.durable);
    if (node.durable || node.options.inMemory) node.tasks.add(() => this.#reconcile());
  }

  /**
   * Returns what a node that joins must follow, or null if the cluster is in memory although nobody has chosen that. A node without a
   * cluster answers for the one that it would found.
   */
  async current(): Promise<Durability | null> {
    const { control, durable, nodeId, options } = this.#node;
    const { map } = control;
    const stored = durabilityOf(map);
    if (stored !== null) return stored;
    if (durable && (map === null || findMember(map, nodeId)?.joinedAtVersion === 1)) return "disk";
    const holdsInMemory = !durable && options.weight > 0;
    const disks = map === null || holdsInMemory ? [] : await this.#disksOf(runningHolders(map));
    if (disks.length > 0 && !disks.includes(false)) return "disk";
    return options.inMemory ? "memory" : null;
  }

  #reconcile(): number {
    const { clock, control, durable, log } = this.#node;
    const { map } = control;
    if (map === null || map.clusterVersion < CLUSTER_VERSION_MIN || durabilityOf(map) !== null) return IDLE;
    if (!control.hasFounded && !(durable && control.system.isLeader)) return IDLE;
    if (this.#isStoring) return RETRY_MS.map;
    const { members } = map;
    const waitMs = this.#tried?.members === members ? this.#tried.retryAtMs - clock.nowMs() : 0;
    if (waitMs > 0) return Math.min(waitMs, IDLE);
    this.#isStoring = true;
    void this.#store(map)
      .catch((error: unknown) => {
        if (!this.#node.lifecycle.isClosed)
          log("debug", `the setting ${DURABILITY} is not yet stored, retrying: ${String(error)}`);
        return RETRY_MS.map;
      })
      .then((retryMs) => {
        this.#tried = { members, retryAtMs: clock.nowMs() + retryMs };
        this.#isStoring = false;
      });
    return RETRY_MS.map;
  }

  /** Stores the setting if the members of `map` allow it. Resolves with the delay before another attempt for the same members. */
  async #store(map: ClusterMap): Promise<number> {
    const { control, durable, options } = this.#node;
    if (durable) {
      const holders = runningHolders(map);
      const disks = await this.#disksOf(holders);
      if (disks.includes(false)) return Number.POSITIVE_INFINITY;
      if (disks.length < holders.length) return RETRY_MS.maintenance;
    }
    const change = { kind: "config", name: DURABILITY, value: durable ? "disk" : "memory" } as const;
    await control.settings.change(
      (shared) => (durabilityOf({ shared }) === null && control.map?.members === map.members ? [change] : []),
      options.requestTimeoutMs,
    );
    return 0;
  }

  /** Returns for each of `members` that responds whether it has a data directory. */
  async #disksOf(members: readonly MapMember[]): Promise<readonly boolean[]> {
    const { durable, nodeId: self } = this.#node;
    const ids = members.map(({ nodeId }) => nodeId);
    const others = await askMembers(this.#node, HAS_DISK, null, ids);
    return [...(ids.includes(self) ? [durable] : []), ...others.map(([, hasDisk]) => hasDisk)];
  }
}

function runningHolders(map: ClusterMap): readonly MapMember[] {
  return holdersIn(map).filter(({ state }) => state !== "dead");
}
