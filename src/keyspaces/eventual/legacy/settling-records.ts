/** An owner of release 0.2.0 cannot confirm that a record is on its disk. It must have held the record for some time instead. */
import type { LwwRecord } from "../../crdt/lww-map.ts";

const SETTLE_MS = 10_000;

export class SettlingRecords {
  /** When a record was first confirmed, and by which owners. */
  readonly #confirmed = new WeakMap<LwwRecord, { readonly sinceMs: number; readonly owners: string }>();

  /** Notes that `owners` hold `record`, and returns whether they have held it for long enough. */
  hasSettled(record: LwwRecord, owners: string, nowMs: number): boolean {
    const first = this.#confirmed.get(record);
    if (first?.owners === owners) return nowMs - first.sinceMs >= SETTLE_MS;
    this.#confirmed.set(record, { sinceMs: nowMs, owners });
    return false;
  }
}
