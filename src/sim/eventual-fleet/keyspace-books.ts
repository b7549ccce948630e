/** Records the writes to one eventual keyspace and their outcomes, to check its final contents. A write must win against the recorded writes of its key. */

/** `confirmed`: resolved. `open`: unanswered or ambiguous. `refused`: failed with `ambiguous: false`. */
export type Outcome = "confirmed" | "open" | "refused";

export interface Write {
  /** The written value, or null for a deletion. */
  readonly value: string | null;
  outcome: Outcome;
  /** When the write ended, in virtual time. */
  endedMs: number;
}

/** What a keyspace contains: values by key, set members as keys with themselves as the value, and the counter. */
export interface Contents {
  readonly entries: ReadonlyMap<string, string>;
  readonly count: number;
}

export class KeyspaceBooks {
  readonly #writes = new Map<string, Write[]>();
  readonly #steps: Write[] = [];

  /** Records the start of a write. A null `key` stands for an increment of the counter. */
  begin(key: string | null, value: string | null): Write {
    const write: Write = { value, outcome: "open", endedMs: Number.POSITIVE_INFINITY };
    if (key === null) this.#steps.push(write);
    else this.#writes.set(key, [...(this.#writes.get(key) ?? []), write]);
    return write;
  }

  get all(): readonly Write[] {
    return [...this.#steps, ...[...this.#writes.values()].flat()];
  }

  /** Describes a refused write that took effect; null if there is none. */
  refusedButApplied({ entries, count }: Contents, hasSeen: (value: string) => boolean): string | null {
    for (const [key, writes] of this.#writes)
      for (const { value, outcome } of writes)
        if (outcome === "refused" && value !== null && (hasSeen(value) || entries.get(key) === value))
          return `${key} = ${value} was refused and applied`;
    const tried = this.#steps.filter(({ outcome }) => outcome !== "refused").length;
    return count > tried ? `the counter is ${count} after ${tried} steps that may have counted` : null;
  }

  /** Describes a confirmed write that was lost or undone; null if there is none. */
  lost({ entries, count }: Contents): string | null {
    for (const [key, writes] of this.#writes) {
      const tried = writes.filter(({ outcome }) => outcome !== "refused");
      const last = tried.findLastIndex(({ outcome }) => outcome === "confirmed");
      const possible =
        last < 0 ? [null, ...tried.map(({ value }) => value)] : tried.slice(last).map(({ value }) => value);
      const found = entries.get(key) ?? null;
      if (!possible.includes(found)) return `${key} is ${found} after ${JSON.stringify(writes)}`;
    }
    const sure = this.#steps.filter(({ outcome }) => outcome === "confirmed").length;
    return count < sure ? `the counter is ${count} after ${sure} confirmed steps` : null;
  }

  /** Describes a value that was confirmed before the keyspace was dropped at `droppedMs`, and is still there; null if there is none. */
  outlived({ entries }: Contents, droppedMs: number): string | null {
    for (const [key, writes] of this.#writes)
      if (
        writes.some(
          ({ value, outcome, endedMs }) =>
            outcome === "confirmed" && endedMs < droppedMs && value === entries.get(key),
        )
      )
        return `${key} was written before the drop at ${droppedMs.toFixed(0)} ms`;
    return null;
  }
}
