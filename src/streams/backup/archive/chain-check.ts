/** Checks that a chain is complete and intact. Each check lists all segments, and reads back those that are new or have changed. */
import type { Clock } from "../../../foundation/ports/clock.ts";
import { openFrame } from "../../changes/format/change-frame.ts";
import { HistoryDamage } from "../history/restore-point.ts";
import type { ObjectStore } from "../object-store.ts";
import { type Chain, folderOf, pathOf } from "./layout.ts";
import { framesOf } from "./segments.ts";

/** Results are kept for three chains: the current one, its predecessor and its successor. */
const CHAINS_REMEMBERED = 3;

export class ChainDamage extends HistoryDamage {
  /** The sequence number of the first segment that is known to be unusable. */
  readonly sequence: number;

  constructor(message: string, sequence: number) {
    super(message);
    this.sequence = sequence;
  }
}

export class ChainCheck {
  readonly #store: ObjectStore;
  readonly #clock: Clock;
  /** By chain and segment, the version that was read back. */
  readonly #verified = new Map<string, Map<string, string>>();

  constructor(store: ObjectStore, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
  }

  /**
   * Checks `chain`, which must have at least `length` segments. No download begins after `budgetMs`. Returns whether all
   * segments have been read back. Rejects with {@link ChainDamage}, `KeyMismatch`, or a failure of the store.
   */
  async run(chain: Chain, length: number, budgetMs: number): Promise<boolean> {
    const folder = folderOf(chain);
    const objects = await this.#store.describe(folder);
    const { path, missing } = pathOf(chain, objects.keys());
    if (missing !== null || path.length < length)
      throw new ChainDamage(missing ?? `the end of ${folder} is missing`, path.length);
    const verified = this.#verifiedOf(chain);
    const untilMs = this.#clock.nowMs() + budgetMs;
    for (const { name, sequence } of path) {
      const version = objects.get(name)?.version ?? "";
      if (verified.get(name) === version) continue;
      if (this.#clock.nowMs() > untilMs) return false;
      await this.#readBack(`${folder}/${name}`).catch((error: unknown) => {
        throw error instanceof HistoryDamage ? new ChainDamage(error.message, sequence) : error;
      });
      verified.set(name, version);
    }
    return true;
  }

  async #readBack(name: string): Promise<void> {
    for (const _ of framesOf(name, await this.#store.get(name, "current-key"), openFrame))
      await new Promise<void>((resolve) => this.#clock.defer(resolve));
  }

  #verifiedOf({ name }: Chain): Map<string, string> {
    const verified = this.#verified.get(name) ?? new Map<string, string>();
    this.#verified.delete(name);
    this.#verified.set(name, verified);
    for (const old of [...this.#verified.keys()].slice(0, -CHAINS_REMEMBERED)) this.#verified.delete(old);
    return verified;
  }
}
