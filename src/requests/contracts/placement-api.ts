/** The administration of placement rules, which keep keys with a common prefix on one shard. */
import type { SettingsChange } from "./settings-api.ts";

/** A placement rule that would have avoided cross-shard work. */
export interface PlacementSuggestion {
  readonly pattern: string;
  /** The approximate number of recent commands, scripts and transactions that the rule would have kept on one shard. */
  readonly operations: number;
}

/**
 * Manages the placement rules. A change rejects with `RangeError` for an invalid or unknown pattern, CREMA_PLACEMENT_REFUSED if a key would
 * have to move, CREMA_BUSY during another change, and a write's errors if a shard is unavailable.
 */
export interface PlacementApi {
  list(): readonly string[];
  change(action: "add" | "remove", pattern: string, by: string): Promise<SettingsChange>;
}
