/** A node's report on its replica of a shard that may be quarantined. */

import type { RaftGroup } from "../../../consensus/host/raft-group.ts";
import { type NodeId, type ShardId, shardOfGroup } from "../../../foundation/base/ids.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import type { EntryCommand } from "../../../requests/contracts/quarantine.ts";
import { IGNORE_KEYS } from "../../../storage/shard/execution/command-table.ts";
import { ShardMachine } from "../shard-machine.ts";
import { commandsIn, describeCommands, possiblyDamagedKeys, shownKeys } from "./failed-entry.ts";

export interface HaltReport {
  readonly index: number;
  readonly step: number;
  readonly reason: string;
  /** False while the replica is still rebuilding its state or trying again. */
  readonly isQuarantined: boolean;
  /** The replica holds the state before the entry; or a half-applied one that can be salvaged; or neither. */
  readonly holds: "exact" | "salvageable" | "nothing";
}

/** The contents of a failed entry. They are reported only for the plan of a skip, because the entry must be decoded. */
export interface EntryDetails {
  readonly commandCount: number;
  readonly commands: readonly EntryCommand[];
  readonly removedKeys: readonly string[];
  readonly removedKeyCount: number;
}

export interface ReplicaHealth {
  readonly shard: ShardId;
  readonly applied: number;
  readonly leads: boolean;
  readonly canCopy: boolean;
  /** Voters and learners, as this replica knows them. */
  readonly members: readonly NodeId[];
  readonly halt: HaltReport | null;
  readonly details: EntryDetails | null;
}

export function healthOf(
  group: RaftGroup<unknown>,
  isQuarantined: boolean,
  hasDetails: boolean,
): ReplicaHealth {
  const { guard, raft, machine } = group;
  const { halt } = guard;
  const setAside = machine instanceof ShardMachine ? machine.setAside : null;
  const holds = !guard.isDamaged ? "exact" : setAside === null ? "nothing" : "salvageable";
  let details: EntryDetails | null = null;
  if (halt !== null && hasDetails) {
    const commands = commandsIn(halt.entry.data);
    const removed = setAside === null ? [] : [...possiblyDamagedKeys(setAside, commands, halt.step)];
    details = {
      commandCount: commands.length,
      commands: describeCommands(
        commands,
        halt.step,
        machine instanceof ShardMachine ? machine.cache.commands : IGNORE_KEYS,
      ),
      removedKeys: shownKeys(removed),
      removedKeyCount: removed.length,
    };
  }
  return {
    shard: shardOfGroup(group.id),
    applied: raft.applied,
    leads: group.isLeader,
    canCopy: guard.canSnapshot,
    members: membersOf(group),
    halt: halt && { index: halt.entry.index, step: halt.step, reason: halt.reason, isQuarantined, holds },
    details,
  };
}

export function membersOf({ raft }: RaftGroup<unknown>): readonly NodeId[] {
  const { voters, votersOutgoing, learners } = raft.configuration;
  return [...new Set([...voters, ...votersOutgoing, ...learners])];
}

/** A step of an entry, which may be negative. @see entry-steps.ts */
export const STEP = wire.checked<number>("a step", Number.isSafeInteger);
const HALT = wire.record({
  index: wire.natural,
  step: STEP,
  reason: wire.string,
  isQuarantined: wire.flag,
  holds: wire.oneOf(["exact", "salvageable", "nothing"]),
});
const DETAILS = wire.record({
  commandCount: wire.natural,
  commands: wire.list(wire.unchecked<EntryCommand>()),
  removedKeys: wire.strings,
  removedKeyCount: wire.natural,
});

/** The wire form of a replica's health. */
export const REPLICA_HEALTH: wire.Codec<ReplicaHealth> = wire.record({
  shard: wire.shardId,
  applied: wire.natural,
  leads: wire.flag,
  canCopy: wire.flag,
  members: wire.list(wire.nodeId),
  halt: wire.nullable(HALT),
  details: wire.nullable(DETAILS),
});
