/**
 * Every scenario there is. A new one is added here and nowhere else.
 */

import { eventualClocks } from "../eventual-fleet/eventual-clocks.ts";
import { automaticRecovery, recoveryInPartition } from "./automatic-recovery.ts";
import { busyBackup } from "./backups/busy-backup.ts";
import { faultyBucket } from "./backups/faulty-bucket.ts";
import { fleetFromBucket } from "./backups/fleet-from-bucket.ts";
import { shardRefill } from "./backups/shard-refill.ts";
import { staggeredStop } from "./backups/staggered-stop.ts";
import { bulkReaders, bulkWriters } from "./bulk-clients.ts";
import { clientOutlivesCluster } from "./client-outlives.ts";
import { clonedDisk } from "./cloned-disk.ts";
import { changedOptions } from "./defaults/changed-options.ts";
import { defaultDirectories } from "./defaults/default-directories.ts";
import { eventualDefault } from "./defaults/eventual-default.ts";
import { downtime } from "./downtime.ts";
import { emptySeed } from "./empty-seed.ts";
import { eventualKeyspaces } from "./eventual-keyspaces.ts";
import { fieldExpiry } from "./field-expiry.ts";
import { freshFleet } from "./fresh-fleet.ts";
import { growingFleet } from "./growing-fleet.ts";
import { lastMachines } from "./last-machines.ts";
import { lateMap } from "./late-map.ts";
import { leaderReturns } from "./leader-returns.ts";
import { lopsidedPartitions } from "./lopsided-partitions.ts";
import { idlePartition, minorityPartition } from "./minority-partition.ts";
import { movingMachines, resolverDown } from "./moving-machines.ts";
import { brokenLinks } from "./network/broken-links.ts";
import { healthVerdicts } from "./network/health-verdicts.ts";
import { leasesInRecovery, readLeases } from "./network/read-leases.ts";
import { staleReplicas } from "./network/stale-replicas.ts";
import { stalledBatches } from "./network/stalled-batches.ts";
import { majorityUnlisted, providerInPartition } from "./network/trusted-provider.ts";
import { newcomerDies } from "./newcomer-dies.ts";
import { addressChange, removedReturns } from "./old-disks.ts";
import { onePowerCut, powerCut } from "./power-cut.ts";
import { disjointLists, overlappingLists } from "./provider-lists.ts";
import { badMemory } from "./quarantine/bad-memory.ts";
import { failingEntry } from "./quarantine/failing-entry.ts";
import { rebalancing } from "./rebalancing.ts";
import { rollingReplacement, safeToStop } from "./rolling-replacement.ts";
import { loseSixOfNine, scaleOutAndIn } from "./scaling.ts";
import type { Scenario } from "./scenario.ts";
import { foreignDisk, founderRemembers, founderReturns } from "./second-clusters.ts";
import { seedsDown } from "./seeds-down.ts";
import { silentLeaver } from "./silent-leaver.ts";
import { bulkPipelines } from "./sized/bulk-pipelines.ts";
import { busyConsumer } from "./sized/busy-consumer.ts";
import {
  busyCopy,
  copyOfALargeValue,
  fullFollowerReturns,
  hopelessCopy,
  slowFollower,
} from "./sized/catching-up.ts";
import { distantReplica } from "./sized/distant-replica.ts";
import { keyRanges } from "./sized/key-ranges.ts";
import { similarCache, similarStore } from "./sized/similar-machines.ts";
import { slowConsumers } from "./sized/slow-consumers.ts";
import { lastCopiesDrain, slowDrains } from "./sized/slow-drains.ts";
import { unequalMachines } from "./sized/unequal-machines.ts";
import { unequalShards } from "./sized/unequal-shards.ts";
import { pausedProcess, slowDisk } from "./slow-machines.ts";
import { orderlyEnds, twoMachines } from "./two-machines.ts";
import { twoReleases } from "./two-releases.ts";
import { voterDies } from "./voter-dies.ts";
import { wholeFleetForgets, wholeFleetMoves } from "./whole-fleet-restarts.ts";
import { dataMembersReplaced, membersWithoutData } from "./without-data.ts";
import { workers } from "./workers.ts";
import { wrongClocks } from "./wrong-clocks.ts";

export const SCENARIOS: readonly Scenario[] = Object.freeze([
  voterDies,
  newcomerDies,
  twoMachines,
  orderlyEnds,
  lastMachines,
  freshFleet,
  seedsDown,
  emptySeed,
  disjointLists,
  overlappingLists,
  founderReturns,
  founderRemembers,
  changedOptions,
  foreignDisk,
  wholeFleetMoves,
  wholeFleetForgets,
  clientOutlivesCluster,
  rollingReplacement,
  safeToStop,
  silentLeaver,
  busyCopy,
  hopelessCopy,
  copyOfALargeValue,
  slowFollower,
  distantReplica,
  fullFollowerReturns,
  slowDrains,
  lastCopiesDrain,
  unequalMachines,
  unequalShards,
  similarCache,
  similarStore,
  scaleOutAndIn,
  growingFleet,
  loseSixOfNine,
  minorityPartition,
  idlePartition,
  lopsidedPartitions,
  brokenLinks,
  healthVerdicts,
  leaderReturns,
  lateMap,
  clonedDisk,
  removedReturns,
  addressChange,
  movingMachines,
  resolverDown,
  pausedProcess,
  slowDisk,
  wrongClocks,
  downtime,
  fieldExpiry,
  rebalancing,
  bulkReaders,
  bulkWriters,
  bulkPipelines,
  stalledBatches,
  keyRanges,
  powerCut,
  onePowerCut,
  defaultDirectories,
  twoReleases,
  failingEntry,
  badMemory,
  automaticRecovery,
  recoveryInPartition,
  majorityUnlisted,
  providerInPartition,
  shardRefill,
  fleetFromBucket,
  faultyBucket,
  staggeredStop,
  busyBackup,
  busyConsumer,
  slowConsumers,
  eventualKeyspaces,
  eventualDefault,
  eventualClocks,
  workers,
  membersWithoutData,
  dataMembersReplaced,
  readLeases,
  leasesInRecovery,
  staleReplicas,
]);
