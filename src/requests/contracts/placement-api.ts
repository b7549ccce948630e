/** The administration of placement rules, which keep keys with a common prefix on one shard. */
import type { SettingsChange } from "./settings-api.ts";

/** A placement rule that would have avoided cross-shard work. */
export interface PlacementSuggestion {
  readonly pattern: string;
  /** Roughly how many recent commands, scripts and transactions it would have kept on one shard. */
  readonly operations: number;
}

/**
 * A change rejects with `RangeError` for an invalid or unknown pattern, CREMA_PLACEMENT_REFUSED if a key would have to move, CREMA_BUSY during
 * another change, CREMA_PROTOCOL before cluster version 3, and the errors of a write if a shard is unavailable.
 */
export interface PlacementApi {
  list(): readonly string[];
  change(action: "add" | "remove", pattern: string, by: string): Promise<SettingsChange>;
}
