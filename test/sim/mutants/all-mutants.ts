/**
 * Every mutant there is. A new one is added to the list of its module.
 */

import { ASSURANCE_MUTANTS } from "./assurance-mutants.ts";
import { BACKLOG_MUTANTS } from "./backlog-mutants.ts";
import { BACKUP_MUTANTS } from "./backup-mutants.ts";
import { BATCH_MUTANTS } from "./batch-mutants.ts";
import { BUFFER_MUTANTS } from "./buffer-mutants.ts";
import { CACHE_MUTANTS } from "./cache-mutants.ts";
import { CATCH_UP_MUTANTS } from "./catch-up-mutants.ts";
import { CHANGE_MUTANTS } from "./change-mutants.ts";
import { CLUSTER_MUTANTS } from "./cluster-mutants.ts";
import { COLLECTION_MUTANTS } from "./collection-mutants.ts";
import { COMPUTED_MUTANTS } from "./computed-mutants.ts";
import { CROSS_SHARD_MUTANTS } from "./cross-shard-mutants.ts";
import { DATA_MUTANTS } from "./data-mutants.ts";
import { DEFAULT_MUTANTS } from "./default-mutants.ts";
import { DISCOVERY_MUTANTS } from "./discovery-mutants.ts";
import { DRAIN_MUTANTS } from "./drain-mutants.ts";
import { EVENTUAL_MUTANTS } from "./eventual-mutants.ts";
import { EXPIRY_MUTANTS } from "./expiry-mutants.ts";
import { FOLLOWER_COMMIT_MUTANTS } from "./follower-commit-mutants.ts";
import { FOUND_BUGS } from "./found-bugs.ts";
import { GUARANTEE_MUTANTS } from "./guarantee-mutants.ts";
import { HISTORY_MUTANTS } from "./history-mutants.ts";
import { HOST_MUTANTS } from "./host-mutants.ts";
import { KEY_LEASE_MUTANTS } from "./key-lease-mutants.ts";
import { MERGE_MUTANTS } from "./merge-mutants.ts";
import { MESSAGE_MUTANTS } from "./message-mutants.ts";
import type { Mutant } from "./mutant.ts";
import { NODE_MUTANTS } from "./node-mutants.ts";
import { OVERLOAD_MUTANTS } from "./overload-mutants.ts";
import { PLACEMENT_MUTANTS } from "./placement-mutants.ts";
import { PLANNER_MUTANTS } from "./planner-mutants.ts";
import { RAFT_MUTANTS } from "./raft-mutants.ts";
import { RANGE_MUTANTS } from "./range-mutants.ts";
import { READ_LEASE_MUTANTS } from "./read-lease-mutants.ts";
import { RECOVERY_MUTANTS } from "./recovery-mutants.ts";
import { REDIS_MUTANTS } from "./redis-mutants.ts";
import { RELAY_MUTANTS } from "./relay-mutants.ts";
import { REPLICA_CHECK_MUTANTS } from "./replica-check-mutants.ts";
import { REPLICA_MUTANTS } from "./replica-mutants.ts";
import { REPLICA_READ_MUTANTS } from "./replica-read-mutants.ts";
import { RESHARD_MUTANTS } from "./reshard-mutants.ts";
import { SLOW_MUTANTS } from "./slow-mutants.ts";
import { SPLIT_MUTANTS } from "./split-mutants.ts";
import { SPLIT_STREAM_MUTANTS } from "./split-stream-mutants.ts";
import { STALENESS_MUTANTS } from "./staleness-mutants.ts";
import { TRANSACTION_MUTANTS } from "./transaction-mutants.ts";
import { WITHOUT_DATA_MUTANTS } from "./without-data-mutants.ts";
import { WORKER_MUTANTS } from "./worker-mutants.ts";

export const ALL_MUTANTS: readonly Mutant[] = Object.freeze([
  ...RAFT_MUTANTS,
  ...HOST_MUTANTS,
  ...CLUSTER_MUTANTS,
  ...DISCOVERY_MUTANTS,
  ...RELAY_MUTANTS,
  ...RECOVERY_MUTANTS,
  ...HISTORY_MUTANTS,
  ...BACKUP_MUTANTS,
  ...BUFFER_MUTANTS,
  ...CACHE_MUTANTS,
  ...TRANSACTION_MUTANTS,
  ...CROSS_SHARD_MUTANTS,
  ...COLLECTION_MUTANTS,
  ...GUARANTEE_MUTANTS,
  ...EXPIRY_MUTANTS,
  ...EVENTUAL_MUTANTS,
  ...NODE_MUTANTS,
  ...DATA_MUTANTS,
  ...COMPUTED_MUTANTS,
  ...RANGE_MUTANTS,
  ...CHANGE_MUTANTS,
  ...REPLICA_MUTANTS,
  ...REPLICA_READ_MUTANTS,
  ...READ_LEASE_MUTANTS,
  ...STALENESS_MUTANTS,
  ...FOLLOWER_COMMIT_MUTANTS,
  ...PLACEMENT_MUTANTS,
  ...RESHARD_MUTANTS,
  ...SPLIT_MUTANTS,
  ...SPLIT_STREAM_MUTANTS,
  ...KEY_LEASE_MUTANTS,
  ...MERGE_MUTANTS,
  ...MESSAGE_MUTANTS,
  ...WORKER_MUTANTS,
  ...WITHOUT_DATA_MUTANTS,
  ...REDIS_MUTANTS,
  ...BATCH_MUTANTS,
  ...REPLICA_CHECK_MUTANTS,
  ...CATCH_UP_MUTANTS,
  ...OVERLOAD_MUTANTS,
  ...BACKLOG_MUTANTS,
  ...DRAIN_MUTANTS,
  ...PLANNER_MUTANTS,
  ...ASSURANCE_MUTANTS,
  ...SLOW_MUTANTS,
  ...DEFAULT_MUTANTS,
  ...FOUND_BUGS,
]);
