/**
 * The configurations along the log. A configuration applies from the moment its entry is appended, committed
 * or not, until that entry is truncated. So older ones are kept, back to the base of the log.
 * @see Raft §6
 */
import { assert } from "../../foundation/base/assert.ts";
import type { LogIndex } from "../../foundation/base/ids.ts";
import type { Configuration } from "./configuration.ts";

interface Record {
  readonly index: LogIndex;
  readonly configuration: Configuration;
}

/** The base configuration and every later one still in the log. Invariant: indexes rise, all above the base's. */
export class ConfigurationHistory {
  #records: Record[];
  /** The current configuration. Only this class sets it. */
  current: Configuration;
  /** Where the current configuration was appended; the base's index if no entry in the log changed it. */
  currentIndex: LogIndex;

  constructor(base: LogIndex, configuration: Configuration) {
    this.#records = [{ index: base, configuration }];
    this.current = configuration;
    this.currentIndex = base;
  }

  append(index: LogIndex, configuration: Configuration): void {
    assert(index > this.currentIndex, "configurations are appended in order", { index });
    this.#replace([...this.#records, { index, configuration }]);
  }

  /** Drops configurations at or above `index`. Returns true if this changed the current one. */
  truncateFrom(index: LogIndex): boolean {
    assert(index > this.#base().index, "the base configuration is not truncated", { index });
    const before = this.#records.length;
    this.#replace(this.#records.filter((record) => record.index < index));
    return this.#records.length !== before;
  }

  /** The configuration that applies at `index`, which is not below the base. */
  at(index: LogIndex): Configuration {
    for (let record = this.#records.length - 1; record >= 0; record--) {
      const { index: since, configuration } = this.#records[record] as Record;
      if (since <= index) return configuration;
    }
    assert(false, "an index asked for is not below the base", { index });
  }

  /** Whether the configuration at `index`, or a later one, allows read leases. */
  hasLeasesFrom(index: LogIndex): boolean {
    if (this.at(index).leases === true) return true;
    return this.#records.some((record) => record.index > index && record.configuration.leases === true);
  }

  /** Moves the base up to `index`. The configuration that applies there becomes the base configuration. */
  compactTo(index: LogIndex): void {
    const configuration = this.at(index);
    this.#replace([{ index, configuration }, ...this.#records.filter((record) => record.index > index)]);
  }

  /** Starts over from a snapshot. */
  reset(base: LogIndex, configuration: Configuration): void {
    this.#replace([{ index: base, configuration }]);
  }

  #replace(records: Record[]): void {
    const { index, configuration } = records.at(-1) as Record;
    this.#records = records;
    this.current = configuration;
    this.currentIndex = index;
  }

  #base(): Record {
    return this.#records[0] as Record;
  }
}
