/**
 * Collects the problems that only a member itself can detect. The member sends them with its health report, so every node can
 * list them, even for members without an HTTP port.
 */

import type { SnapshotTransfer } from "../../../consensus/host/snapshot-transfer.ts";
import { BACKUPS_EXPECTED } from "../../../fleet/cluster/settings/backups-expected.ts";
import { sharedNameProblem } from "../../../fleet/member/namesakes.ts";
import type { MemoryClaim } from "../../../foundation/ports/machine.ts";
import type { TurnWatch } from "../../../foundation/scheduler/turn-watch.ts";
import type { Relays } from "../../../network/transport/relay/relays.ts";
import { type Capacity, NEAR_SHARE } from "../../../requests/replica/capacity/capacity.ts";
import type { ShardService } from "../../../requests/replica/shard-service.ts";
import type { Router } from "../../../requests/routing/router.ts";
import type { RequestMeter } from "../../../requests/traffic/request-meter.ts";
import { type Finding, findings } from "../../../servers/admin/problems.ts";
import type { ConnectedClients } from "../../../servers/client-access/connected-clients.ts";
import type { CacheCounters } from "../cache-counters.ts";
import { weightProblem } from "../health/data-members.ts";
import type { ServingMember } from "../health/member-health.ts";
import type { StartGate } from "../health/start-gate.ts";
import type { PortWatch } from "../port-watch.ts";
import { catchUpFindings } from "./catch-up-findings.ts";
import { CounterProblems, requestCounts } from "./counter-problems.ts";

const READING_MS = 1_000;
/** A start that takes longer is a problem. */
const START_MS_MAX = 60_000;

/** The parts of a member that can have a problem. */
export interface ExaminedMember extends ServingMember {
  readonly membership: ServingMember["membership"] & {
    readonly startCheck: { readonly seedFindings: readonly Finding[] };
  };
  readonly ownAddress: { readonly problem: string | null };
  readonly clockSkew: { readonly problem: string | null };
  readonly digests: { readonly problem: string | null };
  readonly abandonedImport: { readonly problem: string | null };
  readonly connectedClients: ConnectedClients;
  readonly router: Router;
  readonly shards: Pick<ShardService, "delayCause" | "writeHold">;
  readonly meter: RequestMeter;
  readonly capacity: Capacity;
  readonly cacheCounters: CacheCounters;
  readonly transfers: SnapshotTransfer;
  readonly turns: TurnWatch;
  readonly portWatch: PortWatch;
  readonly relays: Relays;
  readonly startGate: StartGate;
}

/** The problems of the process that runs a node, such as those of its servers, which the node cannot see itself. */
export interface ProcessProblems {
  findings(): readonly Finding[];
  /** Redis connections refused so far. */
  clientsRefused(): number;
  /** Returns the memory that the node counts on, or undefined unless its limit is derived. */
  memoryClaim?(): MemoryClaim | undefined;
}

/** Examines one member. Sends no messages. */
export class OwnProblems {
  /** Set by the process that runs the node. */
  ofProcess: ProcessProblems = { findings: () => [], clientsRefused: () => 0 };
  readonly #node: ExaminedMember;
  readonly #counters = new CounterProblems();
  readonly #createdAtMs: number;

  constructor(node: ExaminedMember) {
    this.#node = node;
    this.#createdAtMs = node.clock.nowMs();
    node.tasks.every(READING_MS, () => this.#readCounters());
  }

  /** Returns the member's current problems. At most one of them is about its memory limit. */
  list(): readonly Finding[] {
    const { ownAddress, membership, portWatch, relays, clockSkew } = this.#node;
    this.#readCounters();
    const counted = this.#counters.findings();
    const memory = this.#memoryFinding(counted.some(({ kind }) => kind === "writes-refused"));
    return [
      ...findings("misconfigured", [ownAddress.problem, weightProblem(this.#node)]),
      ...membership.startCheck.seedFindings,
      ...findings("client-stalled", this.#node.connectedClients.stallProblems()),
      ...findings("port-blocked", portWatch.problems()),
      ...findings("link-relayed", relays.problems()),
      ...findings("replicas-differ", [this.#node.digests.problem]),
      ...findings("clock-skew", [clockSkew.problem]),
      ...findings("name-shared", [sharedNameProblem(this.#node)]),
      ...findings("import-abandoned", [this.#node.abandonedImport.problem]),
      ...findings("backups-stopped", [this.#backupProblem()]),
      ...findings("not-ready", [this.#startProblem()]),
      ...catchUpFindings(this.#node.groups.groups(), this.#node.shards),
      ...(memory === null ? [] : [memory]),
      ...counted.filter(({ kind }) => kind !== "writes-refused" || memory === null),
      ...this.ofProcess.findings(),
    ];
  }

  /**
   * Reports a node that is near or at a limit at which it refuses writes. A limit that only causes eviction is ignored, because a
   * cache normally runs at that limit.
   */
  #memoryFinding(hasRefused: boolean): Finding | null {
    const { refusalShare, isFull } = this.#node.capacity;
    if (!isFull && refusalShare < NEAR_SHARE) return null;
    const percent = Math.floor(refusalShare * 100);
    if (!isFull && !hasRefused && refusalShare < 1)
      return { kind: "memory-near-limit", text: `${percent}% full, and near its memory or entry limit` };
    const cause =
      refusalShare < NEAR_SHARE
        ? "eviction does not keep up"
        : `${percent}% full, at its memory or entry limit`;
    return { kind: "writes-refused", text: `writes are refused: ${cause}` };
  }

  /**
   * Reports a node that is not ready a minute after its start. A node that is still copying replicas is not reported, because
   * that may take any time.
   */
  #startProblem(): string | null {
    const { clock, startGate, control } = this.#node;
    if (!control.isListed || startGate.isCopying || clock.nowMs() - this.#createdAtMs < START_MS_MAX)
      return null;
    return startGate.reason === null ? null : `not ready a minute after its start: ${startGate.reason}`;
  }

  /** Reports a system leader without `--backup-to` in a cluster that expects backups. Only that leader writes them. */
  #backupProblem(): string | null {
    const { control, options } = this.#node;
    const isExpected = control.map?.shared?.config.get(BACKUPS_EXPECTED) === "yes";
    return isExpected && control.system.isLeader && options.backupTo === ""
      ? "automatic backups have stopped, because the leader of the system group has no --backup-to"
      : null;
  }

  #readCounters(): void {
    const { clock, router, capacity, cacheCounters, gossip, turns, links, groups, transfers, startGate } =
      this.#node;
    const counts = {
      ...requestCounts(this.#node.meter),
      requestsBusy: router.counters.busy,
      writesRefused: capacity.gate.counters.refusals,
      // A starting node replays old evictions from its logs.
      ...(startGate.reason === null ? { evictions: cacheCounters.read().cache_evictions_total ?? 0 } : {}),
      pauses: gossip.swimCounters.pauses ?? 0,
      longTurns: turns.count,
      handshakesRefused: links.counters.handshakesRefused,
      framesDropped: links.counters.framesDropped,
      checkpointsFailed: groups.counters.checkpointsFailed,
      snapshotsFailed: transfers.counters.failed + groups.counters.catchUpsAbandoned,
      clientsRefused: this.ofProcess.clientsRefused(),
    };
    this.#counters.record(
      { counts, keys: capacity.held.entries, usedShare: capacity.usedShare },
      clock.nowMs(),
    );
  }
}
