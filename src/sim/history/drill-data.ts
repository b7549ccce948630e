/**
 * The data of a failure drill: rows that fill the nodes, and counters that a client increments all the time. The data does not
 * grow once it is stored, so only the cluster's own copies can take a node to its memory limit.
 */
import { CremaError } from "../../foundation/base/errors.ts";
import { SYSTEM_GROUP } from "../../foundation/base/ids.ts";
import type { Timer } from "../../foundation/ports/clock.ts";
import type { FleetLife } from "../machine.ts";
import { pick } from "../pick.ts";
import { type DrillFleet, NODE_BYTES } from "./drill-fleet.ts";
import type { Episode } from "./episode.ts";
import { checkRoom } from "./unequal-fleet.ts";

const ROW_BYTES = 8_000;
/** A row is accounted with at most this size. */
const ROW_BYTES_ACCOUNTED = 1.05 * ROW_BYTES;
const WRITE_EVERY_MS = 200;
const REQUEST = Object.freeze({ timeoutMs: 20_000 });

/** Writes the data, and verifies it against what was acknowledged. */
export class DrillData {
  readonly #episode: Episode;
  readonly #rows: string[] = [];
  /** The number of acknowledged increments of each counter. Every shard has one counter. */
  readonly #counters = new Map<string, number>();
  #timer: Timer | null = null;

  constructor(episode: Episode, { view }: DrillFleet) {
    this.#episode = episode;
    for (const group of view.groups) if (group !== SYSTEM_GROUP) this.#counters.set(view.keyOf(group), 0);
  }

  /** Stores equally many rows in each shard, until the fullest node uses about `share` of its memory. */
  async fill(share: number): Promise<void> {
    const { fleet, random } = this.#episode;
    const { cache, router, control } = pick(random, fleet.lives).node;
    const shards = router.shardMap.ids;
    const replicas = control.map?.shards.flatMap(({ wanted }) => wanted) ?? [];
    const held = replicas.map((node) => replicas.filter((other) => other === node).length);
    const rowsPerShard = Math.floor((share * NODE_BYTES) / Math.max(...held) / ROW_BYTES_ACCOUNTED);
    const value = Uint8Array.from({ length: ROW_BYTES }, () => random.nextBelow(256));
    await Promise.all(
      shards.map(async (shard) => {
        for (let row = 0, stored = 0; stored < rowsPerShard; row++) {
          const key = `row:${row}`;
          if (router.shardOf(key) !== shard) continue;
          await cache.put(key, value, REQUEST);
          this.#rows.push(key);
          stored++;
        }
      }),
    );
  }

  /** Increments counters through any member until {@link stopWriting}. A write may fail, but not for lack of memory. */
  startWriting(): void {
    const { fleet, judge, random } = this.#episode;
    this.#timer = fleet.clock.setTimer(WRITE_EVERY_MS, () => {
      this.startWriting();
      checkRoom(this.#episode);
      if (fleet.members.length === 0) return;
      const key = pick(random, [...this.#counters.keys()]);
      this.#increment(pick(random, fleet.members), key).catch((error: unknown) => {
        if (!(error instanceof CremaError)) throw error;
        if (error.code === "CREMA_CAPACITY")
          judge.fail("room", "no write is refused for a repair", error.message, judge.everybody());
      });
    });
  }

  stopWriting(): void {
    this.#timer?.cancel();
  }

  /** Writes to every shard and looks for every row through `life`. Returns what is lost, or null. Rejects if a request fails. */
  async whatIsLost(life: FleetLife): Promise<string | null> {
    for (const [key, acknowledged] of this.#counters) {
      const value = (await this.#increment(life, key)) - 1;
      if (value < acknowledged) return `${key} was ${value} after ${acknowledged} acknowledged increments`;
    }
    const values = await Promise.all(this.#rows.map((key) => life.node.cache.consistentGet(key, REQUEST)));
    const missing = values.filter((value) => value === null).length;
    return missing === 0 ? null : `${missing} of ${values.length} keys are missing`;
  }

  async #increment({ node }: FleetLife, key: string): Promise<number> {
    const value = Number(await node.cache.increment(key, 1, REQUEST));
    this.#counters.set(key, (this.#counters.get(key) ?? 0) + 1);
    return value;
  }
}
