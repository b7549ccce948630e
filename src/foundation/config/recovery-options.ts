/** The options of automatic recovery, which are part of `NODE_OPTIONS`. */
import { duration, toggle } from "./option-kinds.ts";
import { isProviderSeed } from "./seed-source.ts";

const DAY_MS = 86_400_000;

export const RECOVERY_OPTIONS = Object.freeze({
  /**
   * How long a shard may lack a majority before it is rebuilt from its best surviving replica, or empty, in milliseconds; 0 = never.
   * This can lose acknowledged writes, so it is meant for caches.
   * @see docs/guides/recovery.md
   */
  autoRecoverMs: duration(0, [1_000, 7 * DAY_MS], {
    flag: "auto-recover",
    group: "cluster",
    scope: "cluster",
    meaning: "rebuild shards that lost their majority, losing writes; 0 = never",
    zeroIsNone: true,
  }),
  /**
   * Also recovers the system group, once the seed providers of a majority of the listed nodes have omitted the lost machines for
   * `autoRecoverMs`. A provider that omits running machines can then split the cluster.
   * @see docs/guides/recovery.md
   */
  trustSeedProvider: toggle({
    flag: "trust-seed-provider",
    group: "cluster",
    scope: "cluster",
    meaning: "with --auto-recover: unlisted machines are gone, even a majority",
  }),
});

/** Throws `TypeError` if `trustSeedProvider` could not work, or would be unsafe. */
export function checkRecoveryOptions(options: {
  readonly trustSeedProvider: boolean;
  readonly autoRecoverMs: number;
  readonly seeds: readonly string[];
  readonly bootstrap: string;
}): void {
  if (!options.trustSeedProvider) return;
  if (options.autoRecoverMs === 0)
    throw new TypeError("option trustSeedProvider needs autoRecoverMs, which sets its period");
  if (options.seeds.some((seed) => isProviderSeed(seed) && seed.startsWith("mdns:")))
    throw new TypeError(
      "option trustSeedProvider cannot use mdns: seeds, which omit machines behind a partition",
    );
  // Further workers of a machine only join, and rely on the providers of the first.
  if (options.bootstrap !== "never" && !options.seeds.some(isProviderSeed))
    throw new TypeError("option trustSeedProvider needs a seed provider, such as aws:, k8s:, file: or exec:");
}
