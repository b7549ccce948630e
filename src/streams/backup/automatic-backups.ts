/**
 * `--restore-from` and `--backup-to` on one node. The leader of the system group does the work, and starts again after a failure. The
 * other nodes only ask it for the state of the backup, and for a flush before they stop. @see docs/decisions/0013-backups.md
 */

import { encryptsBackups } from "../../fleet/cluster/settings/cluster-options.ts";
import { isRestoring, RESTORING } from "../../fleet/cluster/settings/restore-state.ts";
import { Backoff } from "../../foundation/base/backoff.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { type NodeId, SYSTEM_GROUP } from "../../foundation/base/ids.ts";
import type { Timer } from "../../foundation/ports/clock.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import type { WriteHold } from "../../requests/replica/write-hold.ts";
import { quorumLoss } from "../../requests/routing/group-quorum.ts";
import { Archiver } from "./archive/archiver.ts";
import type { BackupHealth } from "./archive/backup-health.ts";
import type { BackupStatus } from "./backup-api.ts";
import { BackupProtection } from "./backup-protection.ts";
import { type FoundingNode, FoundingRestore } from "./founding-restore.ts";
import type { BackupStores } from "./object-store.ts";
import { WriterCalls, type WriterRequest, type WriterResponse } from "./writer-calls.ts";

const TICK_MS = 100;
/** How often the writer is asked for its state: usually, while the writes of a store depend on it, and while they are held. */
const POLL_MS = Object.freeze({ usual: 5_000, needed: 1_000, held: 200 });
/** A writer whose failure holds the writes of a store lets another member try, at most this often. */
const HAND_OVER_EVERY_MS = 60_000;
const BACKUP_BACKOFF = Object.freeze({ firstMs: 500, maxMs: 30_000 });
const STATUS_CALL_MS = 800;
const FULL_CALL_MS = 3_600_000;
const RELEASE_MS = 2_000;
/** A backup that is older than its interval by this much is a problem. */
const STALE_MS = 15_000;

export class AutomaticBackups {
  failures = 0;
  readonly #node: FoundingNode;
  readonly #writer: WriterCalls;
  readonly #stores: BackupStores;
  readonly #shards: { writeHold: WriteHold | null };
  readonly #protection: BackupProtection;
  #handedOverAtMs = Number.NEGATIVE_INFINITY;
  /** The options with which the writer runs, as text. */
  #followed = "";
  #timer: Timer | null = null;
  #task: { readonly term: number; readonly work: Archiver | FoundingRestore } | null = null;
  /** The writer's last report, on this node's monotonic clock. */
  #known: Pick<BackupHealth, "asOfMs" | "failure"> = { asOfMs: null, failure: null };
  readonly #startedAtMs: number;
  /** The time when the cluster was first able to write backups, as far as this node has seen. */
  #servesSinceMs: number | null = null;
  #isReleased = false;
  #dueAtMs = 0;
  #polledAtMs = 0;
  readonly #backoff = new Backoff(BACKUP_BACKOFF);
  #restoreFailure: string | null = null;

  constructor(node: FoundingNode, calls: Rpc, stores: BackupStores, shards: { writeHold: WriteHold | null }) {
    this.#node = node;
    this.#shards = shards;
    this.#protection = new BackupProtection(node);
    this.#writer = new WriterCalls(node, calls, () => this.#archiver);
    this.#stores = stores;
    this.#startedAtMs = node.clock.nowMs();
  }

  /** The age of the latest backup. While none is known it is the time since this node started, and without `--backup-to` it is 0. */
  get ageMs(): number {
    if (this.#stores.backupTo === null) return 0;
    return this.#node.clock.nowMs() - (this.#known.asOfMs ?? this.#startedAtMs);
  }

  /** The backup's status as of the writer's last report. It is null without `--backup-to`, and before the cluster serves. */
  get lastStatus(): BackupStatus | null {
    if (this.#stores.backupTo === null || this.#servesSinceMs === null) return null;
    const { clock, options } = this.#node;
    const { asOfMs, failure } = this.#known;
    const ageMs = asOfMs === null ? null : Math.ceil(this.ageMs);
    const state =
      ageMs === null
        ? "no restorable backup is known"
        : `the latest backup is ${Math.round(ageMs / 1_000)} s old`;
    const lateMs = ageMs === null ? clock.nowMs() - this.#servesSinceMs : ageMs - options.backupIntervalMs;
    const isHeld = this.#shards.writeHold === "unprotected";
    const text = [state, failure, isHeld ? "the store is in memory, and takes no writes" : null];
    const isProblem = failure !== null || isHeld || lateMs > STALE_MS;
    return { ageMs, problem: isProblem ? text.filter((part) => part !== null).join("; ") : null };
  }

  /** @see BackupProtection.isNeeded */
  get isOnlyProtection(): boolean {
    return this.#protection.isNeeded;
  }

  /** Returns {@link lastStatus} after asking the writer. If that does not respond, the age goes on rising. */
  async status(): Promise<BackupStatus | null> {
    if (this.lastStatus !== null) await this.#ask("status", STATUS_CALL_MS);
    return this.lastStatus;
  }

  /** Writes a full backup. With `takesOver`, it does so even in a location of another history, if that owner has stopped. */
  async writeFull(takesOver: boolean): Promise<void> {
    if (this.#stores.backupTo === null)
      throw new CremaError(
        "CREMA_NOT_READY",
        "this node has no --backup-to; 'crema backup --out' writes a file",
      );
    const response = await this.#ask(takesOver ? "take-over" : "full", FULL_CALL_MS);
    if (response instanceof Error) throw response;
  }

  /** Refuses requests during a restore, and starts the periodic work. Must be called for every new cluster map. */
  mapChanged(): void {
    const { control, router } = this.#node;
    const restores = isRestoring(control.map);
    if (!restores) this.#servesSinceMs ??= this.#node.clock.nowMs();
    if (restores || router.refusal?.startsWith(RESTORING))
      router.refusal = restores ? this.#restoreStatus : null;
    this.#shards.writeHold = this.#protection.hold();
    void this.#followOptions();
    if (restores || this.#stores.backupTo !== null || this.#protection.isNeeded)
      this.#timer ??= this.#node.clock.setTimer(0, () => this.#tick());
  }

  /**
   * Tries until `deadlineMs` to store every write acknowledged so far. Resolves with the reason if that has failed. If the cluster removes
   * this node meanwhile, it gives up and resolves with null, because other members then answer for the shards.
   */
  async flush(request: "flush" | "final", deadlineMs: number): Promise<string | null> {
    const node = this.#node;
    const { clock, control, lifecycle } = node;
    if (this.#stores.backupTo === null || control.map === null || isRestoring(control.map)) return null;
    const wasListed = control.isListed;
    for (let attempt = 0; ; attempt++) {
      const response = await this.#ask(request, Math.max(TICK_MS, deadlineMs - clock.nowMs()), attempt);
      const { outcome, failure } =
        response instanceof Error
          ? { outcome: "failed", failure: this.#known.failure ?? response.message }
          : response;
      if (outcome === "done" || control.isListed !== wasListed) return null;
      if (quorumLoss(node, SYSTEM_GROUP) !== null) return "the cluster has lost its majority";
      if (outcome === "refused" || lifecycle.isClosed || clock.nowMs() >= deadlineMs)
        return failure ?? "it was not completed within --drain-timeout";
      await node.waitFor(() => false, TICK_MS);
    }
  }

  /** Releases the location after the cluster's final backup. This node writes no more, and a successor need not wait for the lease. */
  async release(): Promise<void> {
    const { log } = this.#node;
    this.#isReleased = true;
    if (this.#archiver === null) return;
    let isOver = false;
    void this.#archiver
      .release()
      .catch((error: Error) => log("warn", `failed to release the backup location: ${error.message}`))
      .then(() => {
        isOver = true;
      });
    await this.#node.waitFor(() => isOver, RELEASE_MS);
  }

  close(): void {
    this.#timer?.cancel();
    this.#endTask();
  }

  /** If the cluster's options for backups have changed, opens the location that they name, and starts the writer again. */
  async #followOptions(): Promise<void> {
    const { control, lifecycle, options } = this.#node;
    const { backupTo, backupEndpoint, backupFullIntervalMs, backupRetentionMs } = options;
    const choice = { backupTo, backupEndpoint, isEncrypted: encryptsBackups(control.map) };
    const followed = JSON.stringify([choice, backupFullIntervalMs, backupRetentionMs]);
    if (followed === this.#followed || this.#stores.moveTo === undefined) return;
    this.#followed = followed;
    const before = this.#stores.backupTo;
    await this.#stores.moveTo(choice);
    if (lifecycle.isClosed) return;
    if (this.#archiver !== null) this.#endTask();
    if (this.#stores.backupTo !== before) this.#known = { asOfMs: null, failure: null };
    this.mapChanged();
  }

  #endTask(): void {
    this.#task?.work.close();
    this.#task = null;
  }

  get #restoreStatus(): string {
    return this.#restoreFailure === null
      ? RESTORING
      : `${RESTORING}; the last attempt failed: ${this.#restoreFailure}`;
  }

  #tick(): void {
    const { clock, groups, control, lifecycle } = this.#node;
    if (lifecycle.isClosed || this.#isReleased) return;
    this.#timer = clock.setTimer(TICK_MS, () => this.#tick());
    const system = groups.get(SYSTEM_GROUP);
    const term = system?.isReadyLeader === true ? system.raft.term : null;
    if (this.#task?.term !== term) this.#endTask();
    const health = this.#archiver?.health();
    if (health !== undefined) this.#known = { asOfMs: health.asOfMs, failure: health.failure };
    if (health !== undefined) this.#protection.reported(this.#archiver?.isWriting === true, health.failure);
    this.#holdWrites(this.#archiver?.isWriting === false && health?.failure != null);
    if (term !== null && this.#task === null && clock.nowMs() >= this.#dueAtMs) this.#start(term);
    if (term !== null || this.#stores.backupTo === null || isRestoring(control.map)) return;
    const pace = this.#shards.writeHold !== null ? "held" : this.#protection.isNeeded ? "needed" : "usual";
    if (clock.nowMs() - this.#polledAtMs < POLL_MS[pace]) return;
    this.#polledAtMs = clock.nowMs();
    void this.status();
  }

  /** Updates the hold of writes. A writer that causes it passes its leadership on, because the fault may be its machine's. */
  #holdWrites(isFailingWriter: boolean): void {
    const { clock, groups, nodeId: self, tasks } = this.#node;
    const hold = this.#protection.hold();
    if (hold !== this.#shards.writeHold) tasks.wake();
    this.#shards.writeHold = hold;
    const system = groups.get(SYSTEM_GROUP);
    if (system === undefined || !isFailingWriter || hold !== "unprotected") return;
    if (clock.nowMs() - this.#handedOverAtMs < HAND_OVER_EVERY_MS) return;
    const others = system.raft.configuration.voters
      .filter((voter) => voter !== self && this.#node.gossip.member(voter)?.state === "alive")
      .sort();
    const next = others.find((voter) => voter > self) ?? others[0];
    if (next === undefined) return;
    this.#handedOverAtMs = clock.nowMs();
    system.raft.transferLeader(next);
    groups.markDirty(SYSTEM_GROUP);
  }

  #start(term: number): void {
    const node = this.#node;
    const restores = isRestoring(node.control.map);
    const store = restores ? this.#stores.restoreFrom : this.#stores.backupTo;
    const what = restores ? "the restore" : "the backup";
    if (store === null) {
      if (restores) this.#retryLater(what, "this node leads the cluster and lacks --restore-from");
      return;
    }
    const { backupTo } = this.#stores;
    const work =
      restores || backupTo === null
        ? new FoundingRestore(node, store, this.#stores)
        : new Archiver({
            node,
            store: backupTo,
            term,
            asOfMs: this.#known.asOfMs,
            onFailure: () => this.failures++,
          });
    const task = { term, work };
    const startedAtMs = node.clock.nowMs();
    this.#task = task;
    work
      .run()
      .catch((error: unknown) => {
        if (node.clock.nowMs() - startedAtMs > BACKUP_BACKOFF.maxMs) this.#backoff.reset();
        if (this.#task === task) this.#retryLater(what, error);
      })
      .finally(() => {
        work.close();
        if (this.#task === task) this.#task = null;
      });
  }

  #retryLater(what: string, error: unknown): void {
    const reason = this.#report(what, error);
    this.#dueAtMs = this.#node.clock.nowMs() + this.#backoff.next();
    this.#restoreFailure = reason;
    this.mapChanged();
  }

  #report(what: string, error: unknown): string {
    const reason = error instanceof Error ? error.message : String(error);
    this.failures++;
    this.#node.log("error", `${what} failed and will be repeated: ${reason}`);
    return reason;
  }

  get #archiver(): Archiver | null {
    return this.#task?.work instanceof Archiver ? this.#task.work : null;
  }

  /** A removed node may hear of no new leader, so it tries the last one that it knows and the voters in turn. */
  #presumedLeader(attempt: number): NodeId | null {
    const { control, leaderOf } = this.#node;
    const known = leaderOf(SYSTEM_GROUP);
    if (control.isListed) return known;
    const candidates = [known, ...(control.map?.systemVoters ?? [])];
    return candidates[attempt % candidates.length] ?? null;
  }

  /** Sends `request` to the system leader, and returns its response or the error. The wait ends when another node leads. */
  async #ask(request: WriterRequest, timeoutMs: number, attempt = 0): Promise<WriterResponse | Error> {
    const node = this.#node;
    const unavailable = (message: string) => new CremaError("CREMA_NOT_READY", message, { retryable: true });
    const leader = this.#presumedLeader(attempt);
    if (leader === null) return unavailable("the system group has no leader");
    const sentAtMs = node.clock.nowMs();
    let isOver = false;
    const isPointless = (): boolean =>
      isOver || node.lifecycle.isClosed || this.#presumedLeader(attempt) !== leader;
    const response = await Promise.race([
      this.#writer.send(leader, request, timeoutMs).catch((error: Error) => error),
      node
        .waitFor(isPointless, timeoutMs)
        .then(() => unavailable(`the system leader ${leader} did not confirm the backup`)),
    ]);
    isOver = true;
    if (request === "status" && !(response instanceof Error)) {
      this.#known = {
        asOfMs: response.ageMs === null ? null : sentAtMs - response.ageMs,
        failure: response.failure,
      };
      this.#protection.reported(response.isWriting === true, response.failure);
    }
    return response;
  }
}
