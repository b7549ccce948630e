/**
 * The shared setting that says where a cluster keeps its data. With `disk`, only nodes with a data directory may join and hold replicas.
 * @see docs/guides/durability.md
 */
import type { ClusterMap } from "../cluster-map.ts";

/** The name of the setting, whose kind is `config`. It describes the machines of one cluster, so a backup does not restore it. */
export const DURABILITY = "durability";

export const DURABILITIES = Object.freeze(["disk", "memory"] as const);

export type Durability = (typeof DURABILITIES)[number];

/** Returns the stored durability, or null if nobody has chosen one. */
export function durabilityOf(map: Pick<ClusterMap, "shared"> | null): Durability | null {
  const value = map?.shared?.config.get(DURABILITY);
  return DURABILITIES.find((each) => each === value) ?? null;
}
