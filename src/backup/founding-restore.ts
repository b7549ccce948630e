/**
 * One attempt to load the latest backup into a cluster that was founded with `--restore-from`. Each attempt reserves a range of
 * revisions in the cluster map, raises the shards into it and clears them. Its writes are fenced at the end of that range, so they have
 * no effect once a later attempt has begun or the cluster serves. @see docs/decisions/0056-backups.md
 */
import { CremaError } from "../base/errors.ts";
import type { ShardId } from "../base/ids.ts";
import { PENDING } from "../cluster/settings/restore-state.ts";
import { entriesOf, type SettingChange, type SharedSettings } from "../cluster/settings/shared-settings.ts";
import { promisedReply } from "../contracts/promised-reply.ts";
import type { ObjectStore } from "../ports/object-store.ts";
import { type LogOp, NO_TTL } from "../shard/log-op.ts";
import type { FencedOp } from "../shard/ops/fenced.ts";
import type { BackupEntry } from "../wire/backup/backup-codec.ts";
import type { ArchivedState } from "./archive/archive-reader.ts";
import { findChosenState } from "./archive/chosen-state.ts";
import { type RestoringNode, restoreEventual } from "./eventual-restore.ts";
import { restoredState } from "./history/restored-state.ts";

/** The revisions of one attempt. As many are skipped above the backup's, for writes that were acknowledged and not yet stored. */
const REVISION_SPAN = 2 ** 32;
const WRITE_TIMEOUT_MS = 30_000;
const RETRY_MS = 50;

export class FoundingRestore {
  readonly #node: RestoringNode;
  readonly #store: ObjectStore;
  #limit = 0;
  #isClosed = false;

  constructor(node: RestoringNode, store: ObjectStore) {
    this.#node = node;
    this.#store = store;
  }

  /** Resolves when the cluster serves. */
  async run(): Promise<void> {
    const { log, router, control, events } = this.#node;
    const state = await findChosenState(this.#store, this.#node.options, () => this.#pause());
    if (state === null) {
      await this.#change(({ restore }) => {
        if (restore.get(PENDING) !== "0") throw new Error("the backup has disappeared during the restore");
        return [{ kind: "restore", name: PENDING, value: null }];
      });
      log("warn", "the restore location holds no backup; the cluster starts empty");
      if (control.clusterId !== null) events.emit({ type: "cold-start", clusterId: control.clusterId });
      return;
    }
    const { point, damages, succession } = state;
    const what = `the state of cluster ${point.clusterId} as of ${new Date(point.asOfMs).toISOString()}`;
    for (const damage of damages) log("error", `${damage}; restoring the last complete state before it`);
    log("info", `restoring ${what}`);
    await this.#reserve(state);
    await this.#raiseTo(this.#limit - REVISION_SPAN, point.asOfMs);
    await this.#onAllShards({ type: "clear-all" });
    await this.#onAllShards({ type: "change-libraries", removed: null, added: [], replaces: true });
    const keys = await this.#load(state);
    await this.#raiseTo(this.#limit, router.wallMs());
    await this.#change(({ restore }) => {
      if (restore.get(PENDING) !== String(this.#limit))
        throw new Error("another node has taken the restore over");
      return [{ kind: "restore", name: PENDING, value: null }, ...succession];
    });
    log("info", `restored ${what}: ${keys} keys`);
  }

  close(): void {
    this.#isClosed = true;
  }

  /** Also sets the backup's users, so that they are in place before any key is. What an operator has set since the founding stays. */
  async #reserve({ point }: ArchivedState): Promise<void> {
    await this.#change((settings) => {
      const reserved = settings.restore.get(PENDING);
      if (reserved === undefined) throw new Error("another node has completed the restore");
      this.#limit = Math.max(Number(reserved), point.revision + REVISION_SPAN) + REVISION_SPAN;
      const present = new Set(entriesOf(settings).map(({ kind, name }) => `${kind} ${name}`));
      return [
        ...point.settings.filter(({ kind, name }) => !present.has(`${kind} ${name}`)),
        { kind: "restore", name: PENDING, value: String(this.#limit) },
      ];
    });
  }

  async #load({ history, point }: ArchivedState): Promise<number> {
    let keys = 0;
    for await (const piece of restoredState(history, point, this.#node.changes.hashModulo)) {
      if (piece.type === "eventual") await restoreEventual(this.#node, piece.records);
      if (piece.type === "libraries")
        await this.#onAllShards({
          type: "change-libraries",
          removed: [],
          added: piece.sources,
          replaces: true,
        });
      if (piece.type === "keys") keys += await this.#writeKeys(piece.entries, point.asOfMs);
    }
    return keys;
  }

  async #writeKeys(entries: readonly BackupEntry[], asOfMs: number): Promise<number> {
    const { router } = this.#node;
    let writes: Promise<void>[] = [];
    let keys = 0;
    for (const { key, value, from = 0, remainingMs } of entries) {
      // Further members are added to the ones before them.
      if (from > 0) {
        await Promise.all(writes);
        writes = [];
      }
      const ttlMs =
        remainingMs === null ? NO_TTL : Math.ceil(remainingMs - Math.max(0, router.wallMs() - asOfMs));
      if (remainingMs !== null && ttlMs < 1) continue;
      const op: FencedOp["op"] =
        typeof value === "string"
          ? { type: "set", key, value, ttlMs, condition: "always", expectedVersion: 0, returnOld: false }
          : { type: "restore", key, value, from, ttlMs, overwrites: true };
      writes.push(this.#write(router.shardOf(key), { type: "fenced", belowRevision: this.#limit, op }));
      if (from === 0) keys++;
    }
    await Promise.all(writes);
    return keys;
  }

  async #onAllShards(op: FencedOp["op"]): Promise<void> {
    const fenced = { type: "fenced", belowRevision: this.#limit, op } as const;
    await Promise.all(this.#node.router.shardMap.ids.map((shard) => this.#write(shard, fenced)));
  }

  async #raiseTo(revision: number, wallMs: number): Promise<void> {
    const op = { type: "raise-counters", revision, wallMs: Math.floor(wallMs) } as const;
    await Promise.all(this.#node.router.shardMap.ids.map((shard) => this.#write(shard, op)));
  }

  /** Bypasses the router's refusal. A write that may have been applied fails the attempt, since repeating it could reorder writes. */
  async #write(shard: ShardId, op: LogOp): Promise<void> {
    const { router, clock } = this.#node;
    const deadlineMs = clock.nowMs() + WRITE_TIMEOUT_MS;
    for (;;) {
      try {
        await promisedReply((sink) => router.writes.send(shard, op, deadlineMs, sink));
        return;
      } catch (error) {
        const mayPass = error instanceof CremaError && error.retryable && !error.ambiguous;
        if (!mayPass || this.#isClosed || clock.nowMs() >= deadlineMs) throw error;
        await new Promise<void>((resolve) => clock.setTimer(RETRY_MS, resolve));
      }
    }
  }

  #change(compute: (settings: SharedSettings) => readonly SettingChange[]): Promise<unknown> {
    return this.#node.control.settings.change(compute, WRITE_TIMEOUT_MS);
  }

  async #pause(): Promise<void> {
    await new Promise<void>((resolve) => this.#node.clock.defer(resolve));
    if (this.#isClosed) throw new CremaError("CREMA_CLOSED", "the restore was stopped");
  }
}
