/**
 * Opens the shards that a forced recovery has closed. A shard is first refilled from the cluster's backup if that is ahead of what has
 * survived. Each gets the function libraries of the other shards, and versions above all known ones.
 */

import { replyArray } from "../../../execution/commands/replies/reply-forms.ts";
import { REFILLING, type RepairState, repairChange } from "../../../fleet/cluster/settings/repair-state.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { VERSION_GAP } from "../../../foundation/base/version-floor.ts";
import { promisedReply } from "../../../requests/contracts/promised-reply.ts";
import { INHERITED } from "../../changes/stream/position.ts";
import type { ArchivedState } from "../archive/archive-reader.ts";
import type { RestorePoint } from "../history/restore-point.ts";
import { type Attempt, COMPLETED } from "./attempt.ts";
import { presentSizes } from "./capacity-plan.ts";
import { FencedShards, nextLimit } from "./fenced-shards.ts";
import { StateLoad } from "./state-load.ts";

export class Refill {
  readonly #attempt: Attempt;
  readonly #backup: ArchivedState | null;
  #state: RepairState;

  constructor(attempt: Attempt, state: RepairState, backup: ArchivedState | null) {
    this.#attempt = attempt;
    this.#state = state;
    this.#backup = backup;
  }

  /** Opens `shards`, which must be closed and have applied their recovery. Shards that need no refill open first. */
  async run(shards: readonly ShardId[]): Promise<void> {
    const { node } = this.#attempt;
    const backup = this.#backup;
    const sizes = presentSizes(await node.usages());
    const unreported = shards.find((shard) => !sizes.has(shard));
    if (unreported !== undefined) throw new Error(`no replica of shard ${unreported} has reported its size`);
    const lost = shards.filter(
      (shard) => backup !== null && this.#isBehind(shard, sizes.get(shard)?.entries === 0, backup.point),
    );
    const kept = shards.filter((shard) => !lost.includes(shard));
    const emptied = kept.filter((shard) => this.#state.closed.get(shard) === 0);
    const reference = await this.#referenceLibraries(kept);

    const asOfMs = backup?.point.asOfMs ?? 0;
    const limit = nextLimit(this.#state.reserved, await this.#attempt.versionFloor(backup?.point));
    const closed = new Map([...this.#state.closed, ...lost.map((shard) => [shard, REFILLING] as const)]);
    await this.#update({ closed, reserved: limit });
    await new FencedShards(this.#attempt, shards, limit).begin(asOfMs);

    if (kept.length > 0) await this.#open(new FencedShards(this.#attempt, kept, limit), reference ?? [], {});
    if (emptied.length > 0)
      node.log("warn", `no backup has refilled the shards ${emptied.join(" ")}, which start empty`);
    if (backup === null || lost.length === 0) return;
    const what = `the shards ${lost.join(" ")} from the backup as of ${new Date(asOfMs).toISOString()}`;
    for (const damage of backup.damages)
      node.log("error", `${damage}; using the last complete state before it`);
    node.log("info", `refilling ${what}`);
    const target = new FencedShards(this.#attempt, lost, limit);
    const load = new StateLoad(target, backup);
    const summary = await load.run();
    await this.#open(target, reference ?? load.libraries, { refilled: limit - VERSION_GAP });
    node.log("info", `refilled ${what}: ${summary}`);
  }

  #isBehind(shard: ShardId, isEmpty: boolean, point: RestorePoint): boolean {
    const lastIndex = this.#state.closed.get(shard) ?? 0;
    if (lastIndex <= 0) return lastIndex === REFILLING || isEmpty;
    // The log indexes of another cluster, or from before the last refill, belong to another log.
    if (point.clusterId !== this.#attempt.node.control.clusterId || point.revision < this.#state.refilled)
      return false;
    const mark = point.position.shards[shard] ?? null;
    return mark !== null && mark !== INHERITED && mark.sequence > lastIndex;
  }

  /** The libraries of an open shard, or else of a surviving replica among `kept`. They cannot change while any shard is closed. */
  async #referenceLibraries(kept: readonly ShardId[]): Promise<readonly string[] | null> {
    const { node } = this.#attempt;
    const { closed } = this.#state;
    const open = node.router.shardMap.ids.filter((shard) => !closed.has(shard));
    const candidates = [...open, ...kept.filter((shard) => (closed.get(shard) ?? 0) > 0)];
    const failures: unknown[] = [];
    for (const shard of candidates) {
      try {
        return await this.#librariesOf(shard);
      } catch (error) {
        failures.push(error);
      }
    }
    if (failures.length > 0) throw failures[0];
    return null;
  }

  async #librariesOf(shard: ShardId): Promise<readonly string[]> {
    const { router, options } = this.#attempt.node;
    const reply = await promisedReply((sink) =>
      router.read(shard, { type: "libraries" }, "linearizable", options.requestTimeoutMs, sink, "step"),
    );
    return replyArray(reply).map((library) => String(replyArray(library)[1]));
  }

  async #open(
    shards: FencedShards,
    libraries: readonly string[],
    changes: Partial<RepairState>,
  ): Promise<void> {
    // Only shards with other libraries are changed. The reference shard must stay untouched, since the next attempt reads it again.
    const differing = await Promise.all(
      [...shards.ids].map(async (shard) => {
        const own = await this.#librariesOf(shard);
        return own.length === libraries.length && own.every((source) => libraries.includes(source))
          ? []
          : [shard];
      }),
    );
    await new FencedShards(this.#attempt, differing.flat(), this.#state.reserved).replaceLibraries(libraries);
    await shards.end();
    await this.#update({
      ...changes,
      closed: new Map([...this.#state.closed].filter(([shard]) => !shards.ids.has(shard))),
    });
  }

  async #update(changes: Partial<RepairState>): Promise<void> {
    const next = { ...this.#state, ...changes };
    await this.#attempt.change((settings) => [
      repairChange(settings, next),
      ...(next.closed.size === 0 ? COMPLETED : []),
    ]);
    this.#state = { ...next, epoch: next.epoch + 1 };
  }
}
