/**
 * What the leader of the system group does all day: compares the map with what gossip and reports say, and commits what
 * `controller.ts` answers. On every other node this sleeps. The first command on the data of an old release raises its cluster version.
 */

import { CLUSTER_VERSION_MIN } from "../../foundation/base/cluster-version.ts";
import type { GroupId, NodeId } from "../../foundation/base/ids.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { SoonestTimer } from "../../foundation/scheduler/soonest-timer.ts";
import { unmetGoals } from "./capacity/capacity-status.ts";
import type { FleetHistory } from "./capacity/fleet-history.ts";
import type { FleetUsage } from "./capacity/fleet-usage.ts";
import type { UsagePoll } from "./capacity/usage-poll.ts";
import type { ClusterMap } from "./cluster-map.ts";
import type { ControlOptions, GossipView } from "./control-situation.ts";
import { planControl } from "./controller.ts";
import { FleetSnapshot } from "./fleet-snapshot.ts";
import type { GroupReport } from "./group-report.ts";
import { holdersIn } from "./holders.ts";
import type { SystemGroup } from "./system-group.ts";

/** How soon after an event the situation is looked at. */
const SOON_MS = 20;
/** How often it is looked at anyway. */
const BEAT_MS = 250;
/** After this time without a change of the map or the members, the leader plans only every {@link CALM_BEAT_MS}. */
const CALM_AFTER_MS = 30_000;
const CALM_BEAT_MS = 1_000;
const WARN_EVERY_MS = 600_000;

export interface SystemLeaderParts {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly system: SystemGroup;
  readonly map: () => ClusterMap | null;
  readonly gossip: () => ReadonlyMap<NodeId, GossipView>;
  readonly reports: () => ReadonlyMap<GroupId, GroupReport>;
  readonly usage: UsagePoll;
  readonly history: FleetHistory;
  readonly warn: (text: string) => void;
  readonly options: ControlOptions;
  readonly onCommand: (text: string) => void;
}

export class SystemLeader {
  readonly #parts: SystemLeaderParts;
  readonly #timer: SoonestTimer;
  #busy = false;
  #changedAtMs = 0;
  #checkedUsage: FleetUsage | null = null;
  #warnedAtMs = Number.NEGATIVE_INFINITY;
  #members = "";
  #membersChangedAtMs = 0;
  readonly counters = { commands: 0, refused: 0 };

  constructor(parts: SystemLeaderParts) {
    this.#parts = parts;
    this.#timer = new SoonestTimer(parts.clock, () => {
      this.#beat();
      if (parts.system.group?.isLeader === true) this.#timer.within(this.#isCalm ? CALM_BEAT_MS : BEAT_MS);
    });
  }

  /** This node may have begun to lead: what it thought it knew of the past is worth nothing. */
  elected(): void {
    this.#members = "";
    this.#parts.history.restart();
    this.look();
  }

  /** Something that may matter has changed. */
  look(): void {
    this.#changedAtMs = this.#parts.clock.nowMs();
    this.reportArrived();
  }

  /** A member has reported its groups or its usage, which members also do when nothing has changed. */
  reportArrived(): void {
    if (!this.#isCalm && this.#parts.system.group?.isLeader === true) this.#timer.within(SOON_MS);
  }

  close(): void {
    this.#timer.close();
  }

  get #isCalm(): boolean {
    return this.#parts.clock.nowMs() - this.#changedAtMs >= CALM_AFTER_MS;
  }

  #beat(): void {
    const map = this.#parts.map();
    if (map === null || !this.#parts.system.isLeader || this.#busy) return;
    const raise = {
      type: "raise-cluster-version",
      clusterVersion: CLUSTER_VERSION_MIN,
      mapVersion: map.version,
    } as const;
    const commands = map.clusterVersion < CLUSTER_VERSION_MIN ? [raise] : this.#plan(map);
    if (commands.length === 0) return;
    this.#busy = true;
    this.#commit(commands)
      .catch((error: unknown) => this.#parts.onCommand(`not committed: ${String(error)}`))
      .finally(() => {
        this.#busy = false;
        this.look();
      });
  }

  #plan(map: ClusterMap): ReturnType<typeof planControl> {
    const { clock, self, options } = this.#parts;
    this.#noteMembers(map);
    const usage = this.#parts.usage.forPlanning(map, this.#membersChangedAtMs, () => this.reportArrived());
    if (usage !== null) this.#warnOfUnmetGoals(map, usage);
    const gossip = this.#parts.gossip();
    return planControl(
      {
        map,
        self,
        usage,
        gossip,
        trends: usage === null ? undefined : this.#parts.history.observe(map, gossip, usage, clock.nowMs()),
        reports: this.#parts.reports(),
        membersChangedAtMs: this.#membersChangedAtMs,
        nowMs: clock.nowMs(),
      },
      options,
    );
  }

  async #commit(commands: ReturnType<typeof planControl>): Promise<void> {
    for (const command of commands) {
      const result = await this.#parts.system.proposeHere(command);
      this.counters[result.type === "applied" ? "commands" : "refused"]++;
      this.#parts.onCommand(
        `${command.type}: ${result.type === "applied" ? `version ${result.version}` : result.message}`,
      );
      if (result.type === "refused") return;
    }
  }

  #warnOfUnmetGoals(map: ClusterMap, usage: FleetUsage): void {
    const nowMs = this.#parts.clock.nowMs();
    const isDue = this.#warnedAtMs < this.#membersChangedAtMs || nowMs - this.#warnedAtMs >= WARN_EVERY_MS;
    if (!isDue || usage === this.#checkedUsage) return;
    this.#checkedUsage = usage;
    for (const goal of unmetGoals(new FleetSnapshot({ map, usage, trends: this.#parts.history.latest }))) {
      this.#warnedAtMs = nowMs;
      this.#parts.warn(goal);
    }
  }

  #noteMembers(map: ClusterMap): void {
    const members = holdersIn(map)
      .map(({ nodeId, boot, state }) => `${nodeId}:${boot}:${state}`)
      .join();
    if (members === this.#members) return;
    this.#members = members;
    this.#membersChangedAtMs = this.#parts.clock.nowMs();
  }
}
