import { CLUSTER_VERSION_MAX } from "../../src/base/cluster-version.ts";
import { unlimitedRules } from "../../src/shard/current-entry.ts";

/** The rules of an entry of the newest cluster version, without a memory limit. */
export const NEWEST_RULES = unlimitedRules(CLUSTER_VERSION_MAX);
