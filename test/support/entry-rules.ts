import { CLUSTER_VERSION_MAX } from "../../src/foundation/base/cluster-version.ts";
import { unlimitedRules } from "../../src/storage/shard/current-entry.ts";

/** The rules of an entry of the newest cluster version, without a memory limit. */
export const NEWEST_RULES = unlimitedRules(CLUSTER_VERSION_MAX);
