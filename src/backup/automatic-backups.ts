/**
 * `--restore-from` and `--backup-to` on one node. The leader of the system group does the work, and starts again after a failure. The
 * other nodes only ask it for the age of the backup, and for a flush before they stop. @see docs/decisions/0056-backups.md
 */
import { SINCE } from "../base/cluster-version.ts";
import { CremaError } from "../base/errors.ts";
import { SYSTEM_GROUP } from "../base/ids.ts";
import { isRestoring, PREDECESSOR, RESTORING } from "../cluster/settings/restore-state.ts";
import type { Timer } from "../ports/clock.ts";
import type { BackupStores } from "../ports/object-store.ts";
import { quorumLoss } from "../routing/group-quorum.ts";
import type { Rpc } from "../transport/rpc.ts";
import { Archiver } from "./archive/archiver.ts";
import { writerName } from "./archive/layout.ts";
import type { RestoringNode } from "./eventual-restore.ts";
import { FoundingRestore } from "./founding-restore.ts";

/** The parameter says whether to flush. The result is the age of the backup, or null if the node writes none. */
const METHOD_BACKUP_AGE = "node.backup-age";
const TICK_MS = 100;
const POLL_MS = 5_000;
const RETRY_MS_MIN = 500;
const RETRY_MS_MAX = 30_000;
const FLUSH_CALL_MS = 3_000;

export class AutomaticBackups {
  failures = 0;
  readonly #node: RestoringNode;
  readonly #calls: Rpc;
  readonly #stores: BackupStores;
  #timer: Timer | null = null;
  #task: { readonly term: number; readonly work: Archiver | FoundingRestore } | null = null;
  #writers = 0;
  /** When the backup was last known to be complete, or this node started. On the monotonic clock. */
  #goodAtMs: number;
  #dueAtMs = 0;
  #polledAtMs = 0;
  #retryMs = RETRY_MS_MIN;
  #restoreFailure: string | null = null;

  constructor(node: RestoringNode, calls: Rpc, stores: BackupStores) {
    this.#node = node;
    this.#calls = calls;
    this.#stores = stores;
    this.#goodAtMs = node.clock.nowMs();
    calls.handle(METHOD_BACKUP_AGE, (flushes) => this.#answer(flushes === true));
  }

  /** How much would be lost with the whole fleet; 0 without `--backup-to`. */
  get ageMs(): number {
    return this.#stores.backupTo === null ? 0 : this.#node.clock.nowMs() - this.#goodAtMs;
  }

  /** Call for every new cluster map. */
  mapChanged(): void {
    const { control, router } = this.#node;
    const restores = isRestoring(control.map);
    if (restores || router.refusal?.startsWith(RESTORING))
      router.refusal = restores ? this.#restoreStatus : null;
    if (restores || this.#stores.backupTo !== null)
      this.#timer ??= this.#node.clock.setTimer(0, () => this.#tick());
  }

  /** Resolves when the backup has every write acknowledged so far, or that has become impossible, or after `timeoutMs`. */
  async flush(timeoutMs: number): Promise<void> {
    const node = this.#node;
    const { clock, control } = node;
    if (this.#stores.backupTo === null || timeoutMs <= 0 || !this.#isAllowed || isRestoring(control.map))
      return;
    // A node that the cluster has removed has handed everything over.
    if (!control.isListed) return;
    const deadlineMs = clock.nowMs() + timeoutMs;
    const failures = this.failures;
    this.#dueAtMs = 0;
    do {
      if ((await this.#ask(true)) !== null) return;
      await node.waitFor(() => false, TICK_MS);
    } while (
      clock.nowMs() < deadlineMs &&
      this.failures === failures &&
      !node.lifecycle.isClosed &&
      quorumLoss(node, SYSTEM_GROUP) === null
    );
    node.log(
      "warn",
      `the final backup was not confirmed; the last good one is ${Math.round(this.ageMs)} ms old`,
    );
  }

  close(): void {
    this.#timer?.cancel();
    this.#task?.work.close();
    this.#task = null;
  }

  get #isAllowed(): boolean {
    return this.#node.router.allows(SINCE.changeStream);
  }

  get #restoreStatus(): string {
    return this.#restoreFailure === null
      ? RESTORING
      : `${RESTORING}; the last attempt failed: ${this.#restoreFailure}`;
  }

  #tick(): void {
    const { clock, groups, control, lifecycle } = this.#node;
    if (lifecycle.isClosed) return;
    this.#timer = clock.setTimer(TICK_MS, () => this.#tick());
    const system = groups.get(SYSTEM_GROUP);
    const term = system?.isReadyLeader === true ? system.raft.term : null;
    if (this.#task !== null && this.#task.term !== term) {
      this.#task.work.close();
      this.#task = null;
    }
    const asOfMs = this.#archiver?.current?.asOfMs ?? 0;
    if (asOfMs > 0) this.#noteAge(clock.wallMs() - asOfMs);
    if (term !== null && this.#task === null && clock.nowMs() >= this.#dueAtMs) this.#start(term);
    if (term !== null || this.#stores.backupTo === null || !this.#isAllowed || isRestoring(control.map))
      return;
    if (clock.nowMs() - this.#polledAtMs < POLL_MS) return;
    this.#polledAtMs = clock.nowMs();
    void this.#ask(false);
  }

  #start(term: number): void {
    const node = this.#node;
    const restores = isRestoring(node.control.map);
    const store = restores ? this.#stores.restoreFrom : this.#stores.backupTo;
    const what = restores ? "the restore" : "the backup";
    if (store === null || !this.#isAllowed) {
      if (restores) this.#retryLater(what, "this node leads the cluster and lacks --restore-from");
      else if (store !== null) this.#retryLater(what, "it needs cluster version 3; run 'crema upgrade'");
      return;
    }
    const work = restores
      ? new FoundingRestore(node, store)
      : new Archiver({
          node,
          store,
          newWriterName: () => writerName(term, ++this.#writers),
          predecessor: node.control.map?.shared?.restore.get(PREDECESSOR) ?? null,
          onFailure: (part, error) => this.#report(part, error),
        });
    const task = { term, work };
    const startedAtMs = node.clock.nowMs();
    this.#task = task;
    work
      .run()
      .catch((error: unknown) => {
        if (node.clock.nowMs() - startedAtMs > RETRY_MS_MAX) this.#retryMs = RETRY_MS_MIN;
        if (this.#task === task) this.#retryLater(what, error);
      })
      .finally(() => {
        work.close();
        if (this.#task === task) this.#task = null;
      });
  }

  #retryLater(what: string, error: unknown): void {
    const reason = this.#report(what, error);
    this.#dueAtMs = this.#node.clock.nowMs() + this.#retryMs;
    this.#retryMs = Math.min(RETRY_MS_MAX, this.#retryMs * 2);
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

  #noteAge(ageMs: number): void {
    this.#goodAtMs = Math.max(this.#goodAtMs, this.#node.clock.nowMs() - Math.max(0, ageMs));
  }

  /** The leader's answer; null if there is none. */
  async #ask(flushes: boolean): Promise<number | null> {
    const leader = this.#node.leaderOf(SYSTEM_GROUP);
    if (leader === null) return null;
    const options = { timeoutMs: FLUSH_CALL_MS + 1_000, needs: SINCE.restoreAtFounding };
    try {
      const ageMs = await (leader === this.#node.nodeId
        ? this.#answer(flushes)
        : this.#calls.call(leader, METHOD_BACKUP_AGE, flushes, options));
      if (typeof ageMs !== "number") return null;
      this.#noteAge(ageMs);
      return ageMs;
    } catch (error) {
      // The age goes on rising, which is how an unreachable leader is reported.
      if (error instanceof CremaError) return null;
      throw error;
    }
  }

  async #answer(flushes: boolean): Promise<number | null> {
    const writer = this.#archiver?.current ?? null;
    if (writer === null || writer.isClosed) return null;
    if (flushes) {
      const isFlushed = writer.flush();
      await this.#node.waitFor(() => isFlushed() || writer.isClosed, FLUSH_CALL_MS);
      if (!isFlushed() || writer.isClosed) return null;
    }
    return writer.asOfMs === 0 ? null : this.#node.clock.wallMs() - writer.asOfMs;
  }
}
