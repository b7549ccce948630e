/**
 * Checks what clients see of hash fields that expire. Fields are written in batches, each with new names and one TTL. A batch is visible for its
 * TTL, vanishes at one moment soon after, and never returns. Only a field that was made persistent before then stays.
 */

/** Fields that one command writes. Its times come from the simulation's true clock. */
export interface FieldBatch {
  readonly key: string;
  readonly fields: readonly string[];
  readonly ttlMs: number;
  readonly sentMs: number;
  /** When the write was acknowledged, or Infinity until then. */
  acknowledgedMs: number;
  /** When a reply first showed the batch as expired. */
  seenGoneMs: number;
  /** Whether the batch's first field may be persistent. It certainly is from `persistedMs` on. */
  mayPersist: boolean;
  persistedMs: number;
}

export interface FieldTolerances {
  /** The maximum clock drift, as a fraction. */
  readonly clockDriftMax: number;
  /** How late a field may expire, to allow for leader changes. */
  readonly lateMs: number;
}

export class ExpiringFields {
  readonly batches: FieldBatch[] = [];
  /** The first violation. */
  problem: string | null = null;
  /** How often requests have found a batch present, and expired. */
  readonly sightings = { present: 0, gone: 0 };
  readonly #tolerances: FieldTolerances;

  constructor(tolerances: FieldTolerances) {
    this.#tolerances = tolerances;
  }

  add(key: string, size: number, ttlMs: number, sentMs: number): FieldBatch {
    const never = Number.POSITIVE_INFINITY;
    const fields = Array.from({ length: size }, (_, at) => `${this.batches.length}.${at}`);
    const times = { sentMs, acknowledgedMs: never, seenGoneMs: never, persistedMs: never };
    const batch: FieldBatch = { key, fields, ttlMs, mayPersist: false, ...times };
    this.batches.push(batch);
    return batch;
  }

  /** Checks a linearizable read of all fields of `key`. */
  read(key: string, fields: readonly string[], sentMs: number, answeredMs: number): void {
    const found = new Set(fields);
    for (const batch of this.batches) {
      if (batch.key !== key) continue;
      const [first = ""] = batch.fields;
      if (batch.persistedMs < sentMs && !found.has(first))
        this.#report(batch, "has lost its persistent field");
      const expiring = batch.mayPersist ? batch.fields.slice(1) : batch.fields;
      const count = expiring.filter((field) => found.has(field)).length;
      if (count > 0 && count < expiring.length) this.#report(batch, `shows ${count} of its fields`);
      if (expiring.length > 0) this.saw(batch, count > 0, sentMs, answeredMs);
    }
  }

  /** Checks a request that has found the fields of `batch` present or absent. */
  saw(batch: FieldBatch, isPresent: boolean, sentMs: number, answeredMs: number): void {
    const { clockDriftMax, lateMs } = this.#tolerances;
    if (isPresent) {
      this.sightings.present++;
      if (batch.seenGoneMs < sentMs) this.#report(batch, "has returned");
      if (sentMs > batch.acknowledgedMs + batch.ttlMs + lateMs) this.#report(batch, "outlives its TTL");
    } else if (batch.acknowledgedMs < sentMs) {
      this.sightings.gone++;
      batch.seenGoneMs = Math.min(batch.seenGoneMs, answeredMs);
      const livedMs = answeredMs - batch.sentMs;
      if (livedMs * (1 + clockDriftMax) + 1 < batch.ttlMs)
        this.#report(batch, `is gone after ${livedMs.toFixed(0)} ms`);
    }
  }

  #report({ key, fields, ttlMs }: FieldBatch, what: string): void {
    this.problem ??= `the batch of ${fields.length} fields from ${fields[0]} in ${key}, with a TTL of ${ttlMs} ms, ${what}`;
  }
}
