/**
 * The state of all groups as the whole cluster sees it now: every living member is asked what it holds, and the report
 * that knows most of each group is kept.
 */

import type { MultiRaft } from "../../consensus/host/multi-raft.ts";
import type { GroupId, NodeId } from "../../foundation/base/ids.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import { defineQuery, noResponse } from "../../network/transport/call.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import { GROUP_REPORT, type GroupReport, reportOf } from "./group-report.ts";

/** Returns the reports of all replicas on a node. */
const REPORTS = defineQuery("cluster.reports", { response: wire.list(GROUP_REPORT) });

export interface GatheredReports {
  /** The best of each group. */
  readonly reports: ReadonlyMap<GroupId, GroupReport>;
  /** Who was asked and has answered: they live, whatever gossip has noticed yet. */
  readonly answered: ReadonlySet<NodeId>;
}

export class ReportGathering {
  readonly #groups: MultiRaft;
  readonly #calls: Rpc;
  readonly #mapVersion: () => number;

  constructor(groups: MultiRaft, calls: Rpc, mapVersion: () => number) {
    this.#groups = groups;
    this.#calls = calls;
    this.#mapVersion = mapVersion;
    calls.handle(REPORTS, () => [...groups.groups()].map((group) => reportOf(group, mapVersion())));
  }

  async gather(others: readonly NodeId[]): Promise<GatheredReports> {
    const answered = new Set<NodeId>();
    const best = new Map<GroupId, GroupReport>();
    const take = (report: GroupReport): void => {
      const known = best.get(report.group);
      if (known === undefined || isBetter(report, known)) best.set(report.group, report);
    };
    for (const group of this.#groups.groups()) take(reportOf(group, this.#mapVersion()));
    await Promise.all(
      others.map(async (node) => {
        const reports = await this.#calls.call(node, REPORTS, null).catch(noResponse);
        reports?.forEach(take);
        if (reports !== undefined) answered.add(node);
      }),
    );
    return { reports: best, answered };
  }
}

/** Leaders before followers, then higher terms, then further logs. */
function isBetter(one: GroupReport, other: GroupReport): boolean {
  if (one.isLeader !== other.isLeader) return one.isLeader;
  if (one.term !== other.term) return one.term > other.term;
  return one.commitIndex > other.commitIndex;
}
