/**
 * The state of all groups as the whole cluster sees it now: every living member is asked what it holds, and the report
 * that knows most of each group is kept.
 */

import type { MultiRaft } from "../../consensus/host/multi-raft.ts";
import type { GroupId, NodeId } from "../../foundation/base/ids.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import { decodeReport, encodeReport, type GroupReport, reportOf } from "./group-report.ts";

const METHOD_REPORTS = "cluster.reports";
/** Who has not answered by then is left out. */
const CALL_TIMEOUT_MS = 800;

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
    calls.handle(METHOD_REPORTS, () =>
      [...groups.groups()].map((group) => encodeReport(reportOf(group, mapVersion()))),
    );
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
      others.map((node) =>
        this.#calls.call(node, METHOD_REPORTS, null, { timeoutMs: CALL_TIMEOUT_MS }).then(
          (value) => {
            if (Array.isArray(value)) for (const each of value) take(decodeReport(each));
            answered.add(node);
          },
          () => {
            // Left out: the answer says what could be found out in time.
          },
        ),
      ),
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

/** What `node` says of the groups that it holds. Every release answers this. */
export async function reportsOf(calls: Rpc, node: NodeId): Promise<readonly GroupReport[]> {
  const value = await calls.call(node, METHOD_REPORTS, null, { timeoutMs: CALL_TIMEOUT_MS });
  return Array.isArray(value) ? value.map(decodeReport) : [];
}
