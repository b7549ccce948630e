/**
 * Completes forced recoveries. The leader of the system group refills and opens the closed shards, then repairs their tags, and starts
 * again after a failure. It also records the consent to a partial restore. @see docs/decisions/0015-forced-recovery.md
 */

import {
  type RepairState,
  repairChange,
  repairStateOf,
} from "../../../fleet/cluster/settings/repair-state.ts";
import {
  isRestoring,
  PARTIAL,
  PENDING,
  PREDECESSOR,
  restoreSetting,
} from "../../../fleet/cluster/settings/restore-state.ts";
import type { SharedSettings } from "../../../fleet/cluster/settings/shared-settings.ts";
import { BACKOFF, Backoff } from "../../../foundation/base/backoff.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { type ShardId, SYSTEM_GROUP } from "../../../foundation/base/ids.ts";
import type { Timer } from "../../../foundation/ports/clock.ts";
import { promisedReply } from "../../../requests/contracts/promised-reply.ts";
import { type ArchivedState, findArchivedState } from "../archive/archive-reader.ts";
import { findChosenState } from "../archive/chosen-state.ts";
import type { RestoringNode } from "../eventual-restore.ts";
import type { BackupStores } from "../object-store.ts";
import { Attempt, COMPLETED } from "./attempt.ts";
import { evictionsOf, planCapacity, presentSizes } from "./capacity-plan.ts";
import { Refill } from "./refill.ts";
import type { RestoreApi, RestoreCapacity } from "./restore-api.ts";
import { PARTIAL_ADVICE } from "./state-load.ts";
import { repairTags } from "./tag-repair.ts";

const TICK_MS = 50;
/** Shards that have a leader wait this long for the others, so that the backup is read once for all. */
const LEADERS_WAIT_MS = 3_000;
/** Shards with a surviving replica wait this long for a backup that cannot be read. */
const SURVIVORS_WAIT_MS = 10_000;

export class Repairs implements RestoreApi {
  readonly #node: RestoringNode;
  readonly #stores: BackupStores;
  #timer: Timer | null = null;
  #attempt: Attempt | null = null;
  /** When this node learned of the pending restore or repair. */
  #sinceMs = 0;
  #recoveredCount = 0;
  #dueAtMs = 0;
  readonly #backoff = new Backoff(BACKOFF.cluster);
  #isAccepting = false;

  constructor(node: RestoringNode, stores: BackupStores) {
    this.#node = node;
    this.#stores = stores;
  }

  /** Call for every new cluster map. */
  mapChanged(): void {
    const { size } = repairStateOf(this.#node.control.map?.shared).recovered;
    const hasGrown = size > this.#recoveredCount;
    this.#recoveredCount = size;
    // The shards of another recovery must not queue behind a refill that waits for capacity.
    if (hasGrown && this.#attempt !== null) this.#attempt.isClosed = true;
    if (!hasGrown && (this.#timer !== null || !this.#isPending)) return;
    this.#sinceMs = this.#node.clock.nowMs();
    this.#backoff.reset();
    this.#timer ??= this.#node.clock.setTimer(TICK_MS, () => this.#tick());
  }

  async capacity(): Promise<RestoreCapacity> {
    const usages = await this.#node.usages();
    const { map } = this.#node.control;
    return {
      evictions: evictionsOf(usages, () => true),
      shortage: map && planCapacity(map, usages, presentSizes(usages)).shortage,
    };
  }

  async acceptPartial(): Promise<boolean> {
    const { control, options } = this.#node;
    let isAccepted = false;
    await control.settings.change((settings) => {
      isAccepted = awaitsKeys(settings);
      return isAccepted ? [restoreSetting(PARTIAL, "")] : [];
    }, options.requestTimeoutMs);
    return isAccepted;
  }

  close(): void {
    this.#timer?.cancel();
    if (this.#attempt !== null) this.#attempt.isClosed = true;
  }

  get #isPending(): boolean {
    const { map } = this.#node.control;
    return isRestoring(map) || repairStateOf(map?.shared).recovered.size > 0;
  }

  #tick(): void {
    const { clock, control, groups, lifecycle, log } = this.#node;
    const isPending = this.#isPending && !lifecycle.isClosed;
    this.#timer = isPending ? clock.setTimer(TICK_MS, () => this.#tick()) : null;
    if (!isPending || groups.get(SYSTEM_GROUP)?.isReadyLeader !== true) {
      if (this.#attempt !== null) this.#attempt.isClosed = true;
      return;
    }
    this.#acceptPartialIfDue();
    // A founding restore starts again by itself, and then loads all shards.
    if (this.#attempt !== null || clock.nowMs() < this.#dueAtMs || isRestoring(control.map)) return;
    const attempt = new Attempt(this.#node);
    this.#attempt = attempt;
    this.#repair(attempt, repairStateOf(control.map?.shared))
      .catch((error: unknown) => {
        if (attempt.isClosed) return;
        log(
          error instanceof CremaError && error.retryable ? "warn" : "error",
          `the repair of recovered shards failed and will be repeated: ${reasonOf(error)}`,
        );
        this.#dueAtMs = clock.nowMs() + this.#backoff.next();
      })
      .finally(() => {
        attempt.isClosed = true;
        this.#attempt = null;
      });
  }

  #acceptPartialIfDue(): void {
    const { clock, control, options, log } = this.#node;
    const shared = control.map?.shared;
    const isDue =
      options.restorePartialAfterMs > 0 && clock.nowMs() - this.#sinceMs >= options.restorePartialAfterMs;
    if (
      !isDue ||
      this.#isAccepting ||
      shared === undefined ||
      shared.restore.has(PARTIAL) ||
      !awaitsKeys(shared)
    )
      return;
    this.#isAccepting = true;
    this.acceptPartial()
      .catch((error: unknown) =>
        log("warn", `failed to allow a partial restore, retrying: ${reasonOf(error)}`),
      )
      .finally(() => {
        this.#isAccepting = false;
      });
  }

  async #repair(attempt: Attempt, state: RepairState): Promise<void> {
    const { clock, router, log } = this.#node;
    // A forced system group can be behind a doubling that the recovery has counted on.
    const closed = [...state.closed.keys()].filter((shard) => shard < router.shardMap.count);
    if (closed.length === 0) {
      await repairTags(attempt, state.recovered);
      await attempt.change((settings) => [
        repairChange(settings, { ...state, closed: new Map(), recovered: new Set() }),
        ...COMPLETED,
      ]);
      return;
    }
    let shards = await this.#withLeader(attempt, closed);
    if (shards.length === 0)
      throw new Error("they have no leader; if the recovery was interrupted, run 'crema recover' again");
    const backup = await this.#findBackup(attempt).catch(async (error: unknown) => {
      const obstacle = `the backup cannot be read: ${reasonOf(error)}`;
      await attempt.report(`${obstacle}; repair the location, or ${PARTIAL_ADVICE}`);
      const hasWaited = clock.nowMs() - this.#sinceMs >= SURVIVORS_WAIT_MS;
      if (!attempt.mayBePartial)
        shards = shards.filter((shard) => hasWaited && (state.closed.get(shard) ?? 0) > 0);
      if (shards.length === 0 || attempt.isClosed) throw new Error(obstacle, { cause: error });
      log("error", `the shards ${shards.join(" ")} open with what has survived, because ${obstacle}`);
      return null;
    });
    await new Refill(attempt, state, backup).run(shards);
  }

  /** Returns the shards that commit an empty write. That write follows the entry that raises the revision of a recovered shard. */
  async #withLeader(attempt: Attempt, shards: readonly ShardId[]): Promise<readonly ShardId[]> {
    const { router, clock } = this.#node;
    const deadlineMs = clock.nowMs() + LEADERS_WAIT_MS;
    const op = { type: "raise-counters", revision: 0, wallMs: 0 } as const;
    const probe = async (shard: ShardId): Promise<readonly ShardId[]> => {
      while (clock.nowMs() < deadlineMs) {
        try {
          await promisedReply((sink) => router.writes.send(shard, op, deadlineMs, sink));
          return [shard];
        } catch (error) {
          if (!(error instanceof CremaError)) throw error;
          await attempt.pause(TICK_MS);
        }
      }
      return [];
    };
    return (await Promise.all(shards.map(probe))).flat();
  }

  /** The cluster's own backup. Before it has one, the backup that it was restored from. */
  async #findBackup(attempt: Attempt): Promise<ArchivedState | null> {
    const { clusterId, map } = this.#node.control;
    const { backupTo, restoreFrom } = this.#stores;
    if (backupTo === null) return null;
    const own = await findArchivedState(backupTo, undefined, () => attempt.pause());
    if (own?.point.clusterId === clusterId) return own;
    const predecessor = map?.shared?.restore.get(PREDECESSOR);
    if (restoreFrom === null || predecessor === undefined) return null;
    const restored = await findChosenState(restoreFrom, this.#node.options, () => attempt.pause());
    return restored?.owner === predecessor ? restored : null;
  }
}

function awaitsKeys(settings: SharedSettings): boolean {
  return settings.restore.has(PENDING) || repairStateOf(settings).closed.size > 0;
}

function reasonOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
