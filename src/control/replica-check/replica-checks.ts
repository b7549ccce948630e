/**
 * Decides when the replicas of all shards are compared: periodically, after an upgrade, and on request. The leader of the system
 * group coordinates, and runs one check at a time. Other nodes forward requests to it. @see docs/decisions/0080-replica-checks.md
 */
import { type Member, otherMembers } from "../../fleet/member/member.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { SYSTEM_GROUP } from "../../foundation/base/ids.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import { sleep } from "../../foundation/ports/clock.ts";
import { IDLE } from "../../foundation/scheduler/tasks.ts";
import { defineCall, noResponse } from "../../network/transport/call.ts";
import type { CheckedShard, ReplicaCheckReport } from "../../servers/admin/replica-check.ts";
import { CheckRun } from "./check-run.ts";
import type { OwnDigests } from "./own-digests.ts";

/** @see ReplicaChecks.request */
const CHECK = defineCall("replicas.check", {
  request: wire.nullable(wire.string),
  response: wire.unchecked<ReplicaCheckReport>(),
});
/** Tells a member in how many milliseconds the next check is due, in case it becomes the coordinator. */
const SCHEDULE = defineCall("replicas.schedule", { request: wire.amount });

/** Digests take a thousandth of a node's time. Copied values, garbage and a checkpoint of an idle shard may cost a few times as much. */
const PAUSE_PER_WORK = 1_000;
/** The pause is divided by this while a difference remains. */
const UNRESOLVED_SPEEDUP = 3;
/** The delay of the check after an upgrade, in which the members learn the new version. */
const AFTER_UPGRADE_MS = 2_000;
const COORDINATOR_WAIT_MS = 15_000;
const RETRY_MS = 250;
const BACKUP_RETRY_MS = 10_000;
const RUNS_KEPT = 8;

export interface CheckingMember extends Member {
  readonly digests: OwnDigests;
  readonly automaticBackups: { writeFull(takesOver: boolean): Promise<void> };
}

/** Returns the pause after a check that has cost its busiest node `costMs`. */
export function pauseAfter(costMs: number, pauseMsMin: number, shards: readonly CheckedShard[]): number {
  const isUnresolved = shards.some(
    ({ outcome, isRepaired }) => outcome === "no-majority" || (outcome === "differs" && !isRepaired),
  );
  return Math.max(pauseMsMin, PAUSE_PER_WORK * costMs) / (isUnresolved ? UNRESOLVED_SPEEDUP : 1);
}

export class ReplicaChecks {
  readonly #node: CheckingMember;
  /** The latest checks, whose reports callers may still request. */
  #runs: readonly CheckRun[] = [];
  /** The check that begins when the running one has ended. A running check may have passed a shard before the request. */
  #next: CheckRun | null = null;
  #isRunning = false;
  #created = 0;
  #dueAtMs: number;
  #clusterVersion: number | null = null;
  /** The number of quarantines that no full backup has followed yet. */
  #backupsOwed = 0;

  constructor(node: CheckingMember) {
    this.#node = node;
    this.#dueAtMs = node.clock.nowMs() + node.groups.options.checkPauseMsMin;
    node.calls.handle(CHECK, (id) => this.#respond(id));
    node.calls.handle(SCHEDULE, (pauseMs) => {
      this.#dueAtMs = node.clock.nowMs() + pauseMs;
    });
    node.tasks.add(() => this.#startIfDue());
  }

  /** Returns the report of the check `id`. Begins a new check if `id` is null, or is unknown because the coordinator has changed. */
  async request(id: string | null): Promise<ReplicaCheckReport> {
    const node = this.#node;
    if (node.control.map === null)
      throw new CremaError("CREMA_NOT_READY", "this node has not joined a cluster", { retryable: true });
    for (const deadlineMs = node.clock.nowMs() + COORDINATOR_WAIT_MS; ; await sleep(node.clock, RETRY_MS)) {
      const leader = node.leaderOf(SYSTEM_GROUP) ?? node.nodeId;
      try {
        return leader === node.nodeId ? this.#respond(id) : await node.calls.call(leader, CHECK, id);
      } catch (error) {
        if (!(error instanceof CremaError) || node.lifecycle.isClosed || node.clock.nowMs() >= deadlineMs)
          throw error;
      }
    }
  }

  get #isCoordinator(): boolean {
    return this.#node.groups.get(SYSTEM_GROUP)?.isLeader === true;
  }

  #respond(id: string | null): ReplicaCheckReport {
    if (!this.#isCoordinator)
      throw new CremaError("CREMA_NOT_READY", "the system group has no leader", { retryable: true });
    return (this.#runs.find((run) => run.id === id) ?? this.#enqueue()).report;
  }

  #startIfDue(): number {
    const { clock, control, lifecycle } = this.#node;
    if (control.map === null) return IDLE;
    const { clusterVersion } = control.map;
    if (clusterVersion > (this.#clusterVersion ?? clusterVersion))
      this.#dueAtMs = clock.nowMs() + AFTER_UPGRADE_MS;
    this.#clusterVersion = clusterVersion;
    if (!this.#isCoordinator || this.#isRunning || lifecycle.isEnding) return IDLE;
    if (clock.nowMs() < this.#dueAtMs) return this.#dueAtMs - clock.nowMs();
    this.#enqueue();
    return IDLE;
  }

  #enqueue(): CheckRun {
    if (this.#next !== null) return this.#next;
    const node = this.#node;
    const run = new CheckRun(`${node.nodeId}-${Math.floor(node.clock.wallMs())}-${++this.#created}`, {
      node,
      own: node.digests,
      isWanted: () => this.#isCoordinator,
      onQuarantined: () => void this.#renewBackups(),
    });
    this.#runs = [...this.#runs, run].slice(-RUNS_KEPT);
    this.#next = run;
    if (!this.#isRunning) void this.#runQueued();
    return run;
  }

  async #runQueued(): Promise<void> {
    this.#isRunning = true;
    for (let run = this.#next; run !== null; run = this.#next) {
      this.#next = null;
      const report = await run.run();
      if (this.#isCoordinator) this.#finish(report, run.costMs);
    }
    this.#isRunning = false;
  }

  #finish({ outcome, shards, durationMs }: ReplicaCheckReport, costMs: number): void {
    const node = this.#node;
    const pauseMs = pauseAfter(costMs, node.groups.options.checkPauseMsMin, shards);
    this.#dueAtMs = node.clock.nowMs() + pauseMs;
    for (const member of otherMembers(node, ({ state }) => state !== "dead"))
      node.calls.call(member, SCHEDULE, pauseMs).catch(noResponse);
    const hindered = shards.find(({ obstacle }) => obstacle !== null);
    const detail = hindered === undefined ? "" : ` (shard ${hindered.shard}: ${hindered.obstacle})`;
    node.log(
      outcome === "equal" || outcome === "unreplicated" ? "debug" : "warn",
      `the check of replicas ended after ${durationMs} ms with the outcome '${outcome}'${detail}; the next one begins in ${Math.round(pauseMs / 1_000)} s`,
    );
  }

  /** Begins a new chain of backups. Leaders feed the backups, and a quarantined replica may have led at any earlier time. */
  async #renewBackups(): Promise<void> {
    const { options, automaticBackups, lifecycle, log } = this.#node;
    if (options.backupTo === "" || ++this.#backupsOwed > 1) return;
    while (this.#backupsOwed > 0 && !lifecycle.isClosed) {
      const covered = this.#backupsOwed;
      try {
        await automaticBackups.writeFull(false);
        this.#backupsOwed -= covered;
      } catch (error) {
        log(
          "warn",
          `the full backup after a differing replica failed and will be repeated: ${String(error)}`,
        );
        await this.#node.waitFor(() => lifecycle.isClosed, BACKUP_RETRY_MS);
      }
    }
  }
}
