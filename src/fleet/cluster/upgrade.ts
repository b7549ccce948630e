/**
 * `crema upgrade`: has the cluster use what its newer release brought, once every machine runs it. Until then, and for as long as
 * nobody asks for this, each machine can go back to the older release.
 *
 * Why no member is ever left behind: what a program speaks is fixed for the life of a process, and gossip carries it together with that
 * life's number. The command names the very map whose members, life by life, were looked at; if anybody was added or came back
 * since, it is refused and everything is looked at again. From then on the map takes only lives that prove that they speak it.
 */

import type { Gossip } from "../../consensus/host/gossip.ts";
import { formatAddress } from "../../foundation/base/address.ts";
import { type ClusterVersion, firstRelease } from "../../foundation/base/cluster-version.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import { type Clock, sleep } from "../../foundation/ports/clock.ts";
import type { ClusterMap, MapMember } from "./cluster-map.ts";
import type { SystemGroup } from "./system-group.ts";

const LOOK_EVERY_MS = 20;
/** Members that a refusal names; the others are counted. */
const NAMED_MAX = 10;

/** A member that prevents an upgrade. */
export interface OldMember {
  readonly nodeId: NodeId;
  readonly name: string;
  /** host:port of the cluster address. */
  readonly address: string;
  /** Its release, or null if unknown because the member is down or has just returned. */
  readonly release: string | null;
}

/** What {@link CremaNode.upgrade} would change. */
export interface UpgradePlan {
  /** The current cluster version. */
  readonly clusterVersion: number;
  /** The newest cluster version that this node supports. Equals `clusterVersion` if there is nothing to do. */
  readonly nextVersion: number;
  /** The oldest release that supports `nextVersion`. Older releases cannot be members afterwards. */
  readonly release: string;
  /** The members that must be upgraded first. */
  readonly tooOld: readonly OldMember[];
}

export interface UpgradeParts {
  readonly clock: Clock;
  readonly gossip: Pick<Gossip, "member">;
  readonly system: Pick<SystemGroup, "propose">;
  readonly version: ClusterVersion;
  readonly map: () => ClusterMap | null;
}

export class Upgrade {
  readonly #parts: UpgradeParts;

  constructor(parts: UpgradeParts) {
    this.#parts = parts;
  }

  /** What {@link run} would do now. CREMA_NOT_READY without a cluster map. */
  plan(): UpgradePlan {
    return this.#planFor(this.#map());
  }

  /**
   * Does it, for good; resolves when this node's own map says so. Answers what was done. CREMA_UPGRADE_REFUSED: members are
   * too old, nothing was done. CREMA_NO_LEADER, CREMA_TIMEOUT: ask again. `prepare` runs once no member is too old, and may reject.
   */
  async run(timeoutMs: number, prepare?: () => Promise<void>): Promise<UpgradePlan> {
    const { clock, system, version } = this.#parts;
    const deadlineMs = clock.nowMs() + timeoutMs;
    // A restarted member is ready before the map lists its new process. The other half of the time is for the command.
    await this.#waitFor(() => !this.#awaitsReturn(), deadlineMs - timeoutMs / 2);
    let preparedFor: string | null = null;
    for (;;) {
      const map = this.#map();
      const plan = this.#planFor(map);
      if (plan.nextVersion === plan.clusterVersion) return plan;
      if (plan.tooOld.length > 0) throw new CremaError("CREMA_UPGRADE_REFUSED", refusalOf(plan));
      // A map with the same members has the same processes, for which the preparation holds.
      const lives = map.members.map(({ boot }) => boot).join();
      if (prepare !== undefined && lives !== preparedFor) {
        await prepare();
        preparedFor = lives;
        continue;
      }
      const result = await system.propose(
        {
          type: "raise-cluster-version",
          clusterVersion: plan.nextVersion,
          mapVersion: map.version,
        },
        Math.max(1, deadlineMs - clock.nowMs()),
      );
      const isDone = (): boolean =>
        result.type === "applied" ? version.allows(plan.nextVersion) : this.#map().version > map.version;
      if (!(await this.#waitFor(isDone, deadlineMs)))
        throw new CremaError(
          "CREMA_TIMEOUT",
          "the cluster map kept changing, or this node did not receive it",
          {
            retryable: true,
          },
        );
      if (result.type === "applied") return plan;
    }
  }

  #planFor(map: ClusterMap): UpgradePlan {
    const { version } = this.#parts;
    const nextVersion = Math.max(version.speaks.max, map.clusterVersion);
    const tooOld = map.members
      .map((member) => ({ member, speaks: this.#spokenBy(member) }))
      .filter(({ speaks }) => speaks === null || speaks < nextVersion)
      .map(({ member, speaks }) => oldMember(member, speaks));
    return {
      clusterVersion: map.clusterVersion,
      nextVersion,
      release: firstRelease(nextVersion),
      tooOld: nextVersion === map.clusterVersion ? [] : tooOld,
    };
  }

  /** Whether a member blocks the upgrade only because gossip and the map do not agree on its process yet. */
  #awaitsReturn(): boolean {
    const { tooOld } = this.plan();
    const isReturning = ({ nodeId, release }: OldMember): boolean =>
      release === null && this.#parts.gossip.member(nodeId)?.state === "alive";
    return tooOld.some(isReturning);
  }

  /** Only of the very life that the map lists: the next one may run another program. */
  #spokenBy({ nodeId, boot }: MapMember): number | null {
    const meta = this.#parts.gossip.member(nodeId)?.meta;
    return meta?.nonce === boot ? meta.protocolMax : null;
  }

  #map(): ClusterMap {
    const map = this.#parts.map();
    if (map !== null) return map;
    throw new CremaError("CREMA_NOT_READY", "this node has no cluster map yet", { retryable: true });
  }

  async #waitFor(condition: () => boolean, deadlineMs: number): Promise<boolean> {
    const { clock } = this.#parts;
    while (!condition()) {
      if (clock.nowMs() >= deadlineMs) return false;
      await sleep(clock, LOOK_EVERY_MS);
    }
    return true;
  }
}

function oldMember({ nodeId, name, address }: MapMember, speaks: number | null): OldMember {
  const release = speaks === null ? null : firstRelease(speaks);
  return { nodeId, name, address: formatAddress(address), release };
}

function refusalOf({ tooOld, release }: UpgradePlan): string {
  const named = tooOld.slice(0, NAMED_MAX).map(({ name, address, release: runs }) => {
    const who = name === "" || name === address ? address : `${name} at ${address}`;
    return runs === null ? `${who} (unreachable)` : `${who} (release ${runs})`;
  });
  if (tooOld.length > named.length) named.push(`${tooOld.length - named.length} more`);
  return `every member must run release ${release} or newer first; blocked by: ${named.join(", ")}`;
}
