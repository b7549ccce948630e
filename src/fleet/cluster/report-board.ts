/**
 * What the leaders of all groups last said of their groups. Every node sends its own to the system group's leader when
 * something changed, and now and then for good measure; that leader plans with them.
 */

import type { MultiRaft } from "../../consensus/host/multi-raft.ts";
import type { GroupId, NodeId } from "../../foundation/base/ids.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { SoonestTimer } from "../../foundation/scheduler/soonest-timer.ts";
import { defineCall } from "../../network/transport/call.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import { GROUP_REPORT, type GroupReport, reportOf } from "./group-report.ts";

const REPORT = defineCall("cluster.report", { request: wire.list(GROUP_REPORT), isRepeatable: true });
/** Changes within this time travel together. */
const DEBOUNCE_MS = 50;
/** Everything is said again this often. */
const REPEAT_MS = 2_000;

export interface ReportBoardParts {
  readonly self: NodeId;
  readonly groups: MultiRaft;
  readonly calls: Rpc;
  readonly clock: Clock;
  readonly systemLeader: () => NodeId | null;
  /** Of the newest map known here. */
  readonly mapVersion: () => number;
  readonly onReport: () => void;
}

export class ReportBoard {
  readonly #parts: ReportBoardParts;
  readonly #reports = new Map<GroupId, GroupReport>();
  readonly #changed = new Set<GroupId>();
  readonly #timer: SoonestTimer;
  #lastAllMs = 0;

  constructor(parts: ReportBoardParts) {
    this.#parts = parts;
    parts.calls.handle(REPORT, (reports) => {
      for (const report of reports) this.#take(report);
    });
    this.#timer = new SoonestTimer(parts.clock, () => {
      this.#send();
      this.#timer.within(REPEAT_MS);
    });
    this.#timer.within(REPEAT_MS);
  }

  /** Newest report of each group, by its leader. Complete only on the system group's leader, and there only after a while. */
  get reports(): ReadonlyMap<GroupId, GroupReport> {
    return this.#reports;
  }

  /** Leadership or configuration of `group` changed here. */
  changed(group: GroupId): void {
    this.#changed.add(group);
    this.#timer.within(DEBOUNCE_MS);
  }

  /**
   * The leader of the system group needs to hear everything: it is a new one, or it has changed what is wanted and waits for
   * word from those who know.
   */
  repeatAll(): void {
    for (const group of this.#parts.groups.groups()) this.#changed.add(group.id);
    this.#timer.within(DEBOUNCE_MS);
  }

  close(): void {
    this.#timer.close();
  }

  #send(): void {
    const { groups, clock, calls, self } = this.#parts;
    const all = clock.nowMs() - this.#lastAllMs >= REPEAT_MS;
    if (all) this.#lastAllMs = clock.nowMs();
    const reports: GroupReport[] = [];
    for (const group of groups.groups()) {
      if (group.isLeader && (all || this.#changed.has(group.id)))
        reports.push(reportOf(group, this.#parts.mapVersion()));
    }
    this.#changed.clear();
    if (reports.length === 0) return;
    for (const report of reports) this.#take(report);
    const leader = this.#parts.systemLeader();
    if (leader === null || leader === self) return;
    calls.call(leader, REPORT, reports).catch(() => {
      // Said again with the next round: a report is only ever a hint.
      for (const report of reports) this.#changed.add(report.group);
    });
  }

  #take(report: GroupReport): void {
    const known = this.#reports.get(report.group);
    if (known !== undefined && known.term > report.term) return;
    this.#reports.set(report.group, report);
    this.#parts.onReport();
  }
}
