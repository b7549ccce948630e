/** Creates the state machines of a node's replicas, connected to its watches, limits and clocks. */

import { restoreCheckpoint } from "../../../consensus/host/group-beginning.ts";
import { SHARD_COMMANDS } from "../../../execution/commands/command-table.ts";
import { repairStateOf } from "../../../fleet/cluster/settings/repair-state.ts";
import { scriptStepsOf } from "../../../fleet/cluster/settings/script-steps.ts";
import {
  groupOfShard,
  logIndex,
  SHARDS_MAX,
  type ShardId,
  shardId,
  shardOfGroup,
} from "../../../foundation/base/ids.ts";
import { repairPhaseOf } from "../../../requests/replica/repair-gate.ts";
import { type ShardHost, ShardMachine } from "../../../requests/replica/shard-machine.ts";
import type { CacheMachine } from "../../../storage/shard/cache-machine.ts";
import { limitScaleOf } from "../../../storage/shard/limit-scale.ts";
import type { ChildShardState } from "../../../storage/shard/split/shard-splitter.ts";
import type { NodePorts } from "../node-ports.ts";
import type { BaseLayer } from "./base-layer.ts";
import type { ConsensusLayer } from "./consensus-layer.ts";
import type { DataLayer } from "./data-layer.ts";
import type { RequestLayer } from "./request-layer.ts";

type HoldingNode = BaseLayer & ConsensusLayer & DataLayer & RequestLayer;

/** Creates the state machine of a new replica of `shard`. */
export function createShardMachine(
  node: HoldingNode,
  shard: ShardId,
  initial?: NodePorts["initialShards"],
): ShardMachine {
  const machine: ShardMachine = new ShardMachine({
    host: shardHost(node, shard, () => machine.cache),
    meter: node.capacity.meter,
    turns: node.turns,
    scripts: node.scripts,
    commands: SHARD_COMMANDS,
    options: {
      // The boot nonce is random, and only members of the cluster know it.
      hashSeed: [Number.parseInt(node.boot.slice(0, 8), 16), Number.parseInt(node.boot.slice(8), 16)],
      onProgress: node.turns.progress,
      reserveIndex: (bytes) => node.capacity.reserveIndex(bytes),
    },
  });
  machine.repair = repairPhaseOf(repairStateOf(node.control.map?.shared), shard);
  machine.tap = node.changeServer.createTap(shard, machine);
  for (const polls of [machine.questions, machine.lockQuestions]) polls.onHeld = () => node.tasks.wake();
  const state = initial?.get(shard);
  if (state !== undefined) {
    initial?.delete(shard);
    restoreCheckpoint(machine, state.slices);
    machine.foundingCheckpoint = state.checkpoint;
  }
  return machine;
}

/** Connects a replica to its node. `cache` returns the replica's current state, which a snapshot replaces. */
function shardHost(node: HoldingNode, shard: ShardId, cache: () => CacheMachine): ShardHost {
  const { capacity, watches, shardClocks, version, tasks } = node;
  return {
    isWatched: () => watches.isListening,
    hasImmutableEntries: true,
    countsLoggedReads: () => {
      const replica = node.shards.group(shard);
      return replica?.isLeader === true && !replica.isReplayingLeader;
    },
    ownParts: (reader) => node.router.pipelines.parts.find(reader),
    rulesOf: (pendingBytes) => {
      const { map } = node.control;
      const state = cache();
      return {
        version: version.current,
        scriptSteps: scriptStepsOf(map),
        limitScale: limitScaleOf(map?.shardCount ?? SHARDS_MAX),
        ...capacity.gate.limitsOf(shard, state, pendingBytes, state.transactions.stagedGrowth),
      };
    },
    marksOf: () => shardClocks.marksFor(shard),
    onCommands: (commands) => node.shards.sample?.noteCommands(commands),
    onApplied: (entry, term) => {
      node.digests.onApplied(shard, entry, term);
      node.router.onApplied(shard, entry, term);
    },
    onChange: (change) => watches.onLocalChange(shard, change),
    onNote: (key, note) => watches.onLocalNote(shard, key, note),
    onMessages: (messages, changesLayout) => {
      const { sequence, appliedIndex: index, layoutVersion } = cache();
      node.messages.logged?.backlog.add(shard, { sequence, index, layoutVersion, messages, changesLayout });
    },
    onRestored: () => node.messages.logged?.backlog.reset(shard),
    onReplaced: () => watches.onReplicaChanged(shard),
    onHolding: (plainBytes) => {
      capacity.changed(shard, cache(), plainBytes);
      tasks.wake();
    },
    onLeading: () => {
      tasks.wake();
      shardClocks.beginLeading(shard);
      node.shards.beganLeading(shard);
    },
    onSplit: (half) => openChild(node, shard, half),
    onLayout: (layoutVersion) => {
      node.shards.newestLayout = Math.max(node.shards.newestLayout, layoutVersion);
      node.router.noteLayout(layoutVersion);
      watches.onLayout(shard);
    },
  };
}

/** Closes or opens the replicas of recovered shards, as the cluster map says. */
export function followRepairs({ control, groups }: HoldingNode): void {
  const state = repairStateOf(control.map?.shared);
  for (const { id, machine } of groups.groups())
    if (machine instanceof ShardMachine) machine.repair = repairPhaseOf(state, shardOfGroup(id));
}

/** Opens the replica of a child, while the replica of `parent` applies the split. */
function openChild(node: HoldingNode, parent: ShardId, half: ChildShardState): void {
  const child = shardId(half.placement.shard);
  const index = logIndex(half.parent.appliedIndex);
  const { halvings, sequenceOffset } = half.parent.merge;
  const isOpened = node.groups.splits.found(
    groupOfShard(parent),
    index,
    groupOfShard(child),
    halvings,
    () => {
      const machine = createShardMachine(node, child);
      machine.cache.splitter.adopt(half);
      return machine;
    },
  );
  if (!isOpened) return;
  const opened = node.shards.machine(child);
  if (opened !== undefined) node.capacity.changed(child, opened.cache);
  node.changeServer.inheritHolds(parent, child, index + sequenceOffset);
}
