/**
 * The backup work of the system leader during one term. It starts a new session whenever one fails, and deletes expired chains
 * independently of them, so that a full store gets room again. @see docs/decisions/0013-backups.md
 */

import { Backoff } from "../../../foundation/base/backoff.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { KeyedRecord } from "../../../keyspaces/eventual/replica.ts";
import type { RestoringNode } from "../eventual-restore.ts";
import { HistoryDamage } from "../history/restore-point.ts";
import type { BackupTarget } from "../object-store.ts";
import { ArchiveSession, type SessionDeps } from "./archive-session.ts";
import { BackupHealth } from "./backup-health.ts";
import { ChainCheck } from "./chain-check.ts";
import { type LocationView, viewLocation } from "./claims.ts";
import { KeyMismatch } from "./key-mismatch.ts";
import { type Chain, listHeads, listPath } from "./layout.ts";
import { Ownership } from "./ownership.ts";
import { DataCost } from "./restore-cost.ts";
import { deleteChain, Retention } from "./retention.ts";
import { lastBatch } from "./segments.ts";
import { LocationRefused } from "./succession.ts";
import { Uploads } from "./uploads.ts";

export interface ArchiverDeps {
  readonly node: RestoringNode;
  readonly store: BackupTarget;
  readonly term: number;
  /** The time of the newest restorable state, as the previous leader reported it. @see BackupHealth.asOfMs */
  readonly asOfMs: number | null;
  readonly onFailure: () => void;
}

/** The backoff between sessions. Each session renews the lease, so the maximum is well below the lease's duration. */
const RETRY = Object.freeze({ firstMs: 250, maxMs: 4_000 });
/** The retry interval after {@link LocationRefused}. A retry only checks whether an operator has emptied the location. */
const REFUSED_RETRY_MS = 40_000;
/** The longest pause between two rounds of pruning: `busy` after a full backup or a failure, and `idle` otherwise. */
const PRUNE_MS_MAX = Object.freeze({ busy: 60_000, idle: 600_000 });
const READ_BACK_MS = 10_000;

export class Archiver {
  /** The last session ended with {@link LocationRefused}. */
  isRefused = false;
  readonly #deps: SessionDeps;
  readonly #retention: Retention;
  #session: ArchiveSession | null = null;
  /** The latest failure of a session or a full backup. */
  #writeFailure: { readonly reason: string } | null = null;
  /** A caller waits for the next session. */
  #isUrgent = false;
  #isClosed = false;

  constructor({ node, store, term, asOfMs, onFailure }: ArchiverDeps) {
    this.#retention = new Retention(node.clock, node.options.backupRetentionMs);
    const uploads = new Uploads(store, node.clock);
    this.#deps = {
      node,
      store,
      uploads,
      dataCost: new DataCost(node, uploads),
      ownership: new Ownership(node, store, term, this.#retention),
      check: new ChainCheck(store, node.clock),
      health: new BackupHealth(node, asOfMs, (what, reason) => {
        if (what === "the backup" || what === "the full backup") this.#writeFailure = { reason };
        onFailure();
      }),
      fulls: {
        requested: 0,
        completed: 0,
        takeOvers: 0,
        isChainBroken: false,
        written: 0,
      },
    };
  }

  /** Returns the health of the backup, including the current session's latest progress. */
  health(): Pick<BackupHealth, "asOfMs" | "failure"> {
    this.#session?.report();
    return this.#deps.health;
  }

  /** Whether the archiver holds the location, and its latest attempt to store there has not failed. */
  get isWriting(): boolean {
    return this.#session?.hasClaimed === true && !this.#deps.health.isFailing;
  }

  /** Writes and prunes backups. Resolves after {@link close}. */
  async run(): Promise<void> {
    await Promise.all([this.#keepWriting(), this.#keepPruning()]);
  }

  /** Makes one attempt to flush, and returns whether it succeeded. @see ArchiveSession.flush */
  async flush(records: AsyncIterable<KeyedRecord> | readonly KeyedRecord[]): Promise<boolean> {
    this.#isUrgent = true;
    try {
      return (await this.#session?.flush(records)) ?? false;
    } catch (error) {
      this.#deps.health.failed("checking the backup", error);
      return false;
    }
  }

  /** Resolves when a full backup that began after this call is complete. Rejects with the first failure. */
  async writeFull(takesOver: boolean): Promise<void> {
    const { node, fulls } = this.#deps;
    const request = ++fulls.requested;
    const before = this.#writeFailure;
    const hasFailed = (): boolean => this.#isClosed || this.#writeFailure !== before;
    this.#isUrgent = true;
    if (takesOver) fulls.takeOvers++;
    await node.waitFor(() => fulls.completed >= request || hasFailed(), Number.POSITIVE_INFINITY);
    if (takesOver) fulls.takeOvers--;
    if (fulls.completed >= request) return;
    const reason = this.#isClosed ? "its node no longer leads the cluster" : this.#writeFailure?.reason;
    throw new CremaError("CREMA_NOT_READY", `the backup failed: ${reason}`);
  }

  /** Closes the archiver, and lets a successor take the location at once. */
  async release(): Promise<void> {
    this.close();
    await this.#deps.ownership.renew(true);
  }

  close(): void {
    this.#isClosed = true;
    this.#deps.health.close();
    this.#session?.close();
  }

  async #keepWriting(): Promise<void> {
    const { node, health, ownership } = this.#deps;
    const backoff = new Backoff(RETRY);
    while (!this.#isClosed) {
      const session = new ArchiveSession(this.#deps);
      const startedAtMs = node.clock.nowMs();
      this.#session = session;
      this.isRefused = false;
      const error: unknown = await session.run().catch((failure: unknown) => failure);
      session.close();
      health.failed("the backup", error);
      this.isRefused = error instanceof LocationRefused;
      // The latest backup is another cluster's.
      if (this.isRefused && !ownership.isAdmitted) health.asOfMs = null;
      if ((health.asOfMs ?? startedAtMs) > startedAtMs + RETRY.maxMs) backoff.reset();
      const retryMs = backoff.next();
      this.#isUrgent = false;
      await node.waitFor(() => this.#isClosed, RETRY.firstMs);
      const pauseMs =
        this.isRefused && !ownership.isAdmitted && retryMs === RETRY.maxMs ? REFUSED_RETRY_MS : retryMs;
      await node.waitFor(() => this.#isClosed || this.#isUrgent, pauseMs - RETRY.firstMs);
    }
  }

  async #keepPruning(): Promise<void> {
    const { node, health, ownership, fulls } = this.#deps;
    const { backupFullIntervalMs, backupRetentionMs } = node.options;
    const pauseMs = Math.min(PRUNE_MS_MAX.busy, backupFullIntervalMs, backupRetentionMs / 4);
    const idleMs = Math.min(PRUNE_MS_MAX.idle, backupRetentionMs / 4) - pauseMs;
    // The first round follows the first backup, so that a short-lived cluster prunes too.
    await node.waitFor(() => this.#isClosed || (ownership.isAdmitted && health.asOfMs !== null), pauseMs);
    while (!this.#isClosed) {
      const { written } = fulls;
      if (ownership.isAdmitted) await health.attempt("deleting old backups", () => this.#prune());
      await node.waitFor(() => this.#isClosed, pauseMs);
      await node.waitFor(() => this.#isClosed || fulls.written > written || health.failure !== null, idleMs);
    }
  }

  /** Deletes only chains that come before a verified one. */
  async #prune(): Promise<void> {
    const { store, ownership } = this.#deps;
    const view = await viewLocation(store);
    if (!ownership.mayPrune(view)) return;
    await ownership.deleteOldClaims(view);
    const expired = this.#retention.expired(view);
    const kept = expired.length === 0 ? null : await this.#latestVerified(view);
    if (kept === null) return;
    for (const chain of expired.filter(({ name }) => name < kept.name)) {
      // A successor may have continued an earlier chain meanwhile.
      const latest = (await listHeads(store, kept.name)).at(-1)?.chain.name ?? "";
      if (this.#isClosed || latest < kept.name) return;
      await deleteChain(store, chain, view.heads);
      this.#retention.deleted(chain);
    }
  }

  /** The latest chain that was read back whole and holds a restorable state; null if there is none. */
  async #latestVerified({ heads }: LocationView): Promise<Chain | null> {
    const { store, check } = this.#deps;
    for (const chain of new Map([...heads].reverse().map(({ chain }) => [chain.name, chain])).values()) {
      try {
        // Under load the next round would find another latest chain, so this one is read to its end.
        while (!(await check.run(chain, 1, READ_BACK_MS))) if (this.#isClosed) return null;
        await lastBatch(
          store,
          chain,
          (await listPath(store, chain)).path,
          ({ position }) => position.isConsistent,
        );
        return chain;
      } catch (error) {
        // The session reports these, and replaces the chain.
        if (!(error instanceof HistoryDamage || error instanceof KeyMismatch)) throw error;
      }
    }
    return null;
  }
}
