/**
 * Cluster maps and map commands as bytes: what the system group's log and snapshots hold, and what a node that asks for
 * the map receives. Written by hand rather than by msgpackr: node ids, of which a map has thousands, take 8 bytes
 * instead of 17, and every count is checked before anything is allocated for it. Anything odd is a `WireError`.
 *
 * The first byte is a cluster version. Of a map: the one in force. Of a command: the lowest that knows it in this layout, so that a
 * cluster never has anything in its log that one of its members cannot read.
 */

import type { Address } from "../../foundation/base/address.ts";
import { unreachable } from "../../foundation/base/assert.ts";
import {
  CLUSTER_VERSION_FIRST,
  CLUSTER_VERSION_MAX,
  firstRelease,
} from "../../foundation/base/cluster-version.ts";
import { type BootNonce, type NodeId, SHARDS_MAX, shardId } from "../../foundation/base/ids.ts";
import {
  FORMER_BOOTS_MAX,
  MACHINE_NAME_LENGTH_MAX,
  MEMBERS_MAX,
  REMOVED_MEMBERS_MAX,
  REPLICATION_FACTOR_MAX,
  SYSTEM_VOTERS_MAX,
  WORKERS_MAX,
} from "../../foundation/base/limits.ts";
import { STORED_SINCE } from "../../foundation/base/stored-versions.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import { HALVINGS_MAX, isLayoutVersion } from "../../foundation/sharding/layout-version.ts";
import { isDoubled } from "../../foundation/sharding/shard-tree.ts";
import { decodeWeight, encodeWeight } from "../../network/swim-codec/weight-codec.ts";
import { readTimeline, writeTimeline } from "../../network/transport/format/handshake-codec.ts";
import type {
  ClusterMap,
  MapMember,
  MapMemberState,
  MemberIdentity,
  RecoveryRecord,
  ShardPlacement,
  SplitProgress,
} from "./cluster-map.ts";
import { fromLeadershipFlags, leadershipFlags } from "./leadership-flags.ts";
import { type MapCommand, MERGE_STEPS, type WantedReplicas } from "./map-command.ts";
import { LOST_ADDRESSES_MAX, RECOVERIES_KEPT } from "./recovery/timeline.ts";
import { sharedFields } from "./settings/rule-state.ts";
import { readChanges, readSettings, writeChanges, writeSettings } from "./settings/shared-settings.ts";

const HOST_BYTES_MAX = 255;
/** Names and zones have at most 64 characters, so at most 256 bytes. */
const TEXT_BYTES_MAX = 256;
const STATES: readonly MapMemberState[] = ["alive", "dead", "draining"];
/** The leadership flags of a member share a byte with its state. */
const STATE_BITS = 2;
const COMMANDS: readonly MapCommand["type"][] = [
  "add-member",
  "update-member",
  "set-member-state",
  "remove-member",
  "set-placement",
  "set-settings",
  "remove-lost",
  "raise-cluster-version",
  "change-shared",
  "begin-recovery",
  "set-replication-factor",
  "set-shard-target",
  "double-shards",
  "end-doubling",
  "advance-merge",
  "follow-layout",
];
/** What a split or a merge is doing. Only extended at the end, because a position is an encoding. */
const PHASES = [{}, { isDoubling: true }, { mergePhase: "copying" }, { mergePhase: "halving" }] as const;
/** Least bytes of an identity, and of a shard's placement: what a count is checked against. */
const IDENTITY_BYTES_MIN = 8 + 8 + 1 + 2 + 1 + 1 + 8 + 2 + 2;
const NODE_BYTES = 8;
/** Flags in a byte after the shards. A map that has none of them ends before that byte. */
const CRC16 = 1;
/** The shared settings follow. */
const SHARED = 2;
/** `raisedFrom` follows, after the shared settings. */
const RAISED = 4;
/** The worker of each member follows, after `raisedFrom`. */
const WORKERS = 8;
/** `foundingShards` follows, after the workers; and then the split in progress. */
const HAS_SPLIT = 16;
const SPLITTING = 32;
/** The recoveries follow. */
const RECOVERED = 64;
/** `halvings` and the generation of each shard follow last. */
const HAS_MERGED = 128;

export function encodeMap(map: ClusterMap): Uint8Array {
  const writer = new ByteWriter(1_024);
  writer.u8(map.clusterVersion);
  writer.varint(map.version);
  writer.varint(map.placementVersion);
  writer.hex64(map.clusterId);
  writer.u8(map.replicationFactor);
  writer.bool(map.settings.rebalancePaused);
  writeNodes(writer, map.systemVoters);
  writeNodes(writer, map.removed);
  writer.varint(map.members.length);
  for (const member of map.members) writeMember(writer, member, map.clusterVersion);
  writer.varint(map.shardCount);
  for (const { founding, wanted } of map.shards) {
    writeNodes(writer, founding);
    writeNodes(writer, wanted);
  }
  const flags =
    (map.keyHash === "crc16" ? CRC16 : 0) |
    (map.shared === undefined ? 0 : SHARED) |
    (map.raisedFrom === undefined ? 0 : RAISED) |
    (map.members.some(({ worker }) => worker !== undefined) ? WORKERS : 0) |
    (map.foundingShards === undefined ? 0 : HAS_SPLIT) |
    (map.split === undefined ? 0 : SPLITTING) |
    (map.recoveries === undefined ? 0 : RECOVERED) |
    (map.halvings === undefined ? 0 : HAS_MERGED);
  if (flags !== 0) writer.u8(flags);
  if (map.shared !== undefined) writeSettings(writer, map.shared);
  if (map.raisedFrom !== undefined) writer.u8(map.raisedFrom);
  if ((flags & WORKERS) !== 0) for (const member of map.members) writeWorker(writer, member);
  if (map.foundingShards !== undefined) writer.varint(map.foundingShards);
  if (map.split !== undefined) writeSplit(writer, map.split);
  if (map.recoveries !== undefined) writer.varint(map.recoveries.length);
  for (const record of map.recoveries ?? []) writeRecovery(writer, record);
  if (map.halvings !== undefined) {
    writer.varint(map.halvings);
    for (const { generation = 0 } of map.shards) writer.varint(generation);
  }
  return writer.take();
}

/** Reads what {@link encodeMap} wrote. Throws `WireError`; never looks at whether the map makes sense as a whole. */
export function decodeMap(bytes: Uint8Array): ClusterMap {
  const reader = new ByteReader(bytes);
  const clusterVersion = readClusterVersion(reader);
  const version = reader.varint();
  const placementVersion = reader.varint();
  const clusterId = reader.clusterId();
  const replicationFactor = readFactor(reader);
  const rebalancePaused = reader.bool();
  const systemVoters = readNodes(reader, SYSTEM_VOTERS_MAX);
  const removed = readNodes(reader, REMOVED_MEMBERS_MAX);
  const members: MapMember[] = [];
  for (let rest = reader.count(IDENTITY_BYTES_MIN + 2, MEMBERS_MAX); rest > 0; rest--) {
    members.push(readMember(reader, clusterVersion));
  }
  const shardCount = within(reader, reader.count(2, SHARDS_MAX), 1, SHARDS_MAX);
  const shards: ShardPlacement[] = [];
  for (let rest = shardCount; rest > 0; rest--) {
    const founding = readNodes(reader, REPLICATION_FACTOR_MAX);
    const wanted = readNodes(reader, REPLICATION_FACTOR_MAX);
    shards.push({ founding, wanted: sameList(founding, wanted) });
  }
  const flags =
    reader.remaining > 0
      ? within(
          reader,
          reader.u8(),
          CRC16,
          CRC16 | SHARED | RAISED | WORKERS | HAS_SPLIT | SPLITTING | RECOVERED | HAS_MERGED,
        )
      : 0;
  const shared = (flags & SHARED) === 0 ? {} : sharedFields(readSettings(reader));
  const raised = (flags & RAISED) === 0 ? {} : { raisedFrom: readFactor(reader) };
  if ((flags & WORKERS) !== 0)
    for (const [at, member] of members.entries()) members[at] = withWorker(reader, member);
  const founding = (flags & HAS_SPLIT) === 0 ? {} : { foundingShards: readCount(reader) };
  if (!isDoubled(founding.foundingShards ?? shardCount, shardCount)) reader.fail("invalid number of shards");
  const splitting = (flags & SPLITTING) === 0 ? {} : { split: readSplit(reader) };
  const recovered =
    (flags & RECOVERED) === 0
      ? {}
      : { recoveries: Array.from({ length: reader.count(11, RECOVERIES_KEPT) }, () => readRecovery(reader)) };
  const merged =
    (flags & HAS_MERGED) === 0 ? {} : { halvings: within(reader, reader.varint(), 1, HALVINGS_MAX) };
  for (const [at, placement] of merged.halvings === undefined ? [] : shards.entries()) {
    const generation = within(reader, reader.varint(), 0, merged.halvings ?? 0);
    if (generation > 0) shards[at] = { ...placement, generation };
  }
  if (splitting.split?.mergePhase !== undefined && shardCount % 2 !== 0)
    reader.fail("invalid merge of shards");
  reader.expectEnd();
  const settings = { rebalancePaused };
  return {
    ...((flags & CRC16) === 0 ? {} : { keyHash: "crc16" as const }),
    ...shared,
    ...raised,
    ...founding,
    ...splitting,
    ...recovered,
    ...merged,
    version,
    clusterVersion,
    placementVersion,
    clusterId,
    shardCount,
    replicationFactor,
    members,
    removed,
    systemVoters,
    shards,
    settings,
  };
}

export function encodeMapCommand(command: MapCommand): Uint8Array {
  const writer = new ByteWriter(128);
  const since = versionOf(command);
  writer.u8(since);
  writer.u8(COMMANDS.indexOf(command.type));
  switch (command.type) {
    case "add-member":
      writeIdentity(writer, command.member);
      writeBoots(writer, command.formerBoots);
      if (since >= STORED_SINCE.provenMembers) writer.u8(command.speaks);
      writeAdditions(writer, command.member, since);
      break;
    case "update-member":
      writeIdentity(writer, command.member);
      writeAdditions(writer, command.member, since);
      break;
    case "set-member-state":
      writer.nodeId(command.nodeId);
      writer.hex64(command.boot);
      writer.u8(STATES.indexOf(command.state));
      break;
    case "remove-member":
      writer.nodeId(command.nodeId);
      break;
    case "set-placement":
      writer.bool(command.systemVoters !== null);
      if (command.systemVoters !== null) writeNodes(writer, command.systemVoters);
      writeWanted(writer, command.shards);
      break;
    case "set-settings":
      writer.bool(command.settings.rebalancePaused);
      break;
    case "remove-lost":
    case "begin-recovery":
      writeNodes(writer, command.lost);
      writeWanted(writer, command.shards);
      writeNodes(writer, command.systemVoters);
      if (command.type === "begin-recovery") writer.varint(command.mapVersion);
      if (command.record !== undefined) writeRecovery(writer, command.record);
      break;
    case "change-shared":
      writer.varint(command.basedOn);
      writeChanges(writer, command.changes);
      break;
    case "raise-cluster-version":
      writer.varint(command.mapVersion);
      break;
    case "set-replication-factor":
      writer.u8(command.replicationFactor);
      writer.varint(command.mapVersion);
      break;
    case "set-shard-target":
      writer.varint(command.target);
      writer.bool(command.isPaused);
      writer.varint(command.mapVersion);
      break;
    case "double-shards":
      writer.varint(command.from);
      writer.bool(command.hasHappened);
      break;
    case "end-doubling":
      writer.varint(command.shardCount);
      break;
    case "advance-merge":
      writer.u8(MERGE_STEPS.indexOf(command.step));
      writer.varint(command.layoutVersion);
      break;
    case "follow-layout":
      writer.varint(command.layoutVersion);
      break;
    default:
      unreachable(command);
  }
  return writer.take();
}

/** Reads what {@link encodeMapCommand} wrote. Throws `WireError`. */
export function decodeMapCommand(bytes: Uint8Array): MapCommand {
  const reader = new ByteReader(bytes);
  const command = readCommand(reader, readClusterVersion(reader));
  reader.expectEnd();
  return command;
}

/** The cluster version that `command` needs. */
export function versionOf(command: MapCommand): number {
  if (command.type === "raise-cluster-version") return command.clusterVersion;
  if ("record" in command) return STORED_SINCE.timelines;
  if ("layoutVersion" in command) return STORED_SINCE.shardMerges;
  if (command.type === "change-shared") return STORED_SINCE.sharedSettings;
  if (command.type === "begin-recovery") return STORED_SINCE.automaticRecovery;
  if (command.type === "set-replication-factor") return STORED_SINCE.replicationFactorChanges;
  const addition =
    "member" in command ? MEMBER_ADDITIONS.findLast(({ isUsed }) => isUsed(command.member)) : undefined;
  if (addition !== undefined) return addition.since;
  if (
    command.type === "set-shard-target" ||
    command.type === "double-shards" ||
    command.type === "end-doubling"
  )
    return STORED_SINCE.shardSplits;
  return command.type === "add-member" && command.speaks >= STORED_SINCE.provenMembers
    ? STORED_SINCE.provenMembers
    : CLUSTER_VERSION_FIRST;
}

export function writeBoots(writer: ByteWriter, boots: readonly BootNonce[]): void {
  writer.varint(boots.length);
  for (const boot of boots) writer.hex64(boot);
}

/** Throws `WireError`. */
export function readBoots(reader: ByteReader): readonly BootNonce[] {
  return Array.from({ length: reader.count(8, FORMER_BOOTS_MAX) }, () => reader.bootNonce());
}

function readCommand(reader: ByteReader, since: number): MapCommand {
  const type = COMMANDS[reader.u8()];
  switch (type) {
    case "add-member": {
      const member = readIdentity(reader);
      const formerBoots = readBoots(reader);
      const speaks = since >= STORED_SINCE.provenMembers ? reader.u8() : CLUSTER_VERSION_FIRST;
      return { type, member: withAdditions(reader, member, since), formerBoots, speaks };
    }
    case "update-member": {
      const member = readIdentity(reader);
      return { type, member: withAdditions(reader, member, since) };
    }
    case "set-member-state": {
      const nodeId = reader.nodeId();
      const boot = reader.bootNonce();
      return { type, nodeId, boot, state: readState(reader) };
    }
    case "remove-member":
      return { type, nodeId: reader.nodeId() };
    case "set-placement": {
      const systemVoters = reader.bool() ? readNodes(reader, SYSTEM_VOTERS_MAX) : null;
      return { type, shards: readWanted(reader), systemVoters };
    }
    case "set-settings":
      return { type, settings: { rebalancePaused: reader.bool() } };
    case "remove-lost":
    case "begin-recovery": {
      const lost = readNodes(reader, MEMBERS_MAX);
      const shards = readWanted(reader);
      const removal = { lost, shards, systemVoters: readNodes(reader, SYSTEM_VOTERS_MAX) };
      const command =
        type === "remove-lost" ? { type, ...removal } : { type, ...removal, mapVersion: reader.varint() };
      return since >= STORED_SINCE.timelines ? { ...command, record: readRecovery(reader) } : command;
    }
    case "change-shared":
      return { type, basedOn: reader.varint(), changes: readChanges(reader) };
    case "raise-cluster-version":
      return { type, clusterVersion: since, mapVersion: reader.varint() };
    case "set-replication-factor":
      return { type, replicationFactor: readFactor(reader), mapVersion: reader.varint() };
    case "set-shard-target":
      return { type, target: readCount(reader), isPaused: reader.bool(), mapVersion: reader.varint() };
    case "double-shards":
      return { type, from: readCount(reader), hasHappened: reader.bool() };
    case "end-doubling":
      return { type, shardCount: readCount(reader) };
    case "advance-merge": {
      const step = MERGE_STEPS[reader.u8()] ?? reader.fail("unknown step of a merge");
      return { type, step, layoutVersion: readLayoutVersion(reader) };
    }
    case "follow-layout":
      return { type, layoutVersion: readLayoutVersion(reader) };
    case undefined:
      throw new WireError("unknown map command", reader.offset - 1);
    default:
      return unreachable(type);
  }
}

/** Fields that a cluster version has added to a member. They follow the other fields of its map commands. */
interface MemberAddition {
  readonly since: number;
  readonly isUsed: (member: MemberIdentity) => boolean;
  readonly write: (writer: ByteWriter, member: MemberIdentity) => void;
  readonly read: (reader: ByteReader, member: MemberIdentity) => MemberIdentity;
}

/** The additions in the order of their versions, which is also their order in a command. */
const MEMBER_ADDITIONS: readonly MemberAddition[] = [
  {
    since: STORED_SINCE.workers,
    isUsed: ({ worker }) => worker !== undefined,
    write: writeWorker,
    read: withWorker,
  },
  {
    since: STORED_SINCE.slowMembers,
    isUsed: (member) => leadershipFlags(member) !== 0,
    write: (writer, member) => writer.u8(leadershipFlags(member)),
    read: (reader, member) => withFlags(reader, member, reader.u8()),
  },
  {
    since: STORED_SINCE.machineNames,
    isUsed: ({ machineName }) => machineName !== undefined,
    write: (writer, { machineName = "" }) => writer.utf8(machineName),
    read: withMachineName,
  },
];

function additionsAt(version: number): readonly MemberAddition[] {
  return MEMBER_ADDITIONS.filter(({ since }) => since <= version);
}

function writeAdditions(writer: ByteWriter, member: MemberIdentity, since: number): void {
  for (const { write } of additionsAt(since)) write(writer, member);
}

/** Adds the fields of a member that follow in a command of cluster version `since`. */
function withAdditions(reader: ByteReader, identity: MemberIdentity, since: number): MemberIdentity {
  return additionsAt(since).reduce((member, { read }) => read(reader, member), identity);
}

/** Reads a machine name, and adds it to `identity` unless it is empty. */
export function withMachineName(reader: ByteReader, identity: MemberIdentity): MemberIdentity {
  const machineName = reader.utf8(4 * MACHINE_NAME_LENGTH_MAX);
  return machineName === "" ? identity : { ...identity, machineName };
}

function withFlags(reader: ByteReader, identity: MemberIdentity, flags: number): MemberIdentity {
  return { ...identity, ...(fromLeadershipFlags(flags) ?? reader.fail("unknown member state")) };
}

function writeRecovery(writer: ByteWriter, record: RecoveryRecord): void {
  writeTimeline(writer, record);
  writer.varint(record.lost.length);
  for (const address of record.lost) writeAddress(writer, address);
  writer.varint(record.forkPoints.length);
  for (const { lastTerm, lastIndex } of record.forkPoints) {
    writer.varint(lastTerm);
    writer.varint(lastIndex);
  }
}

function readRecovery(reader: ByteReader): RecoveryRecord {
  return {
    ...readTimeline(reader),
    lost: Array.from({ length: reader.count(3, LOST_ADDRESSES_MAX) }, () => readAddress(reader)),
    forkPoints: Array.from({ length: reader.count(2, SHARDS_MAX) }, () => ({
      lastTerm: reader.varint(),
      lastIndex: reader.varint(),
    })),
  };
}

function writeSplit(writer: ByteWriter, { target, isPaused, isDoubling, mergePhase }: SplitProgress): void {
  writer.varint(target);
  writer.bool(isPaused);
  writer.u8(
    mergePhase === undefined
      ? Number(isDoubling)
      : PHASES.findIndex((phase) => "mergePhase" in phase && phase.mergePhase === mergePhase),
  );
}

function readSplit(reader: ByteReader): SplitProgress {
  const [target, isPaused] = [readCount(reader), reader.bool()];
  return {
    target,
    isPaused,
    isDoubling: false,
    ...(PHASES[reader.u8()] ?? reader.fail("unknown phase of a split")),
  };
}

function readLayoutVersion(reader: ByteReader): number {
  const version = reader.varint();
  return isLayoutVersion(version) ? version : reader.fail("invalid version of the shards");
}

function readCount(reader: ByteReader): number {
  return within(reader, reader.varint(), 1, SHARDS_MAX);
}

/** Who a node is, as calls of the control plane carry it too. */
export function writeIdentity(writer: ByteWriter, identity: MemberIdentity): void {
  writer.nodeId(identity.nodeId);
  writer.hex64(identity.boot);
  writeAddress(writer, identity.address);
  writer.utf8(identity.name);
  writer.utf8(identity.zone);
  writer.f64(encodeWeight(identity.weight));
  writer.u16(identity.respPort);
  writer.u16(identity.httpPort);
}

export function readIdentity(reader: ByteReader): MemberIdentity {
  const nodeId = reader.nodeId();
  const boot = reader.bootNonce();
  const address = readAddress(reader);
  const name = reader.utf8(TEXT_BYTES_MAX);
  const zone = reader.utf8(TEXT_BYTES_MAX);
  const weight = reader.f64();
  if (!(weight > 0 && weight < Number.POSITIVE_INFINITY))
    throw new WireError("weight must be > 0", reader.offset);
  const respPort = reader.u16();
  const httpPort = reader.u16();
  return { nodeId, boot, address, name, zone, weight: decodeWeight(weight), respPort, httpPort };
}

/** The worker's number and its machine, or 0 for a member that is alone on its machine. */
export function writeWorker(writer: ByteWriter, { worker }: Pick<MemberIdentity, "worker">): void {
  writer.u8(worker?.number ?? 0);
  if (worker !== undefined) writer.hex64(worker.machine);
}

/** Adds what {@link writeWorker} wrote to `identity`. */
export function withWorker<Identity extends MemberIdentity>(
  reader: ByteReader,
  identity: Identity,
): Identity {
  const number = within(reader, reader.u8(), 0, WORKERS_MAX);
  return number === 0 ? identity : { ...identity, worker: { machine: reader.nodeId(), number } };
}

export function writeAddress(writer: ByteWriter, address: Address): void {
  writer.utf8(address.host);
  writer.u16(address.port);
}

export function readAddress(reader: ByteReader): Address {
  const host = reader.utf8(HOST_BYTES_MAX);
  return { host, port: reader.u16() };
}

export function writeNodes(writer: ByteWriter, nodes: readonly NodeId[]): void {
  writer.varint(nodes.length);
  for (const node of nodes) writer.nodeId(node);
}

/** At most `countMax` node ids. */
export function readNodes(reader: ByteReader, countMax: number): NodeId[] {
  const nodes: NodeId[] = [];
  for (let rest = reader.count(NODE_BYTES, countMax); rest > 0; rest--) nodes.push(reader.nodeId());
  return nodes;
}

function writeWanted(writer: ByteWriter, shards: readonly WantedReplicas[]): void {
  writer.varint(shards.length);
  for (const { shard, wanted } of shards) {
    writer.u16(shard);
    writeNodes(writer, wanted);
  }
}

function readWanted(reader: ByteReader): WantedReplicas[] {
  const shards: WantedReplicas[] = [];
  for (let rest = reader.count(3, SHARDS_MAX); rest > 0; rest--) {
    const shard = shardId(within(reader, reader.u16(), 0, SHARDS_MAX - 1));
    shards.push({ shard, wanted: readNodes(reader, REPLICATION_FACTOR_MAX) });
  }
  return shards;
}

function writeMember(writer: ByteWriter, member: MapMember, clusterVersion: number): void {
  writeIdentity(writer, member);
  if (clusterVersion >= STORED_SINCE.machineNames) writer.utf8(member.machineName ?? "");
  writer.u8(STATES.indexOf(member.state) | (leadershipFlags(member) << STATE_BITS));
  writer.varint(member.joinedAtVersion);
}

function readMember(reader: ByteReader, clusterVersion: number): MapMember {
  const plain = readIdentity(reader);
  const identity = clusterVersion >= STORED_SINCE.machineNames ? withMachineName(reader, plain) : plain;
  const byte = reader.u8();
  const state = STATES[byte % 2 ** STATE_BITS] ?? reader.fail("unknown member state");
  return { ...withFlags(reader, identity, byte >> STATE_BITS), state, joinedAtVersion: reader.varint() };
}

function readState(reader: ByteReader): MapMemberState {
  const state = STATES[reader.u8()];
  if (state === undefined) throw new WireError("unknown member state", reader.offset - 1);
  return state;
}

function readFactor(reader: ByteReader): number {
  return within(reader, reader.u8(), 1, REPLICATION_FACTOR_MAX);
}

function readClusterVersion(reader: ByteReader): number {
  const version = reader.u8();
  if (version >= CLUSTER_VERSION_FIRST && version <= CLUSTER_VERSION_MAX) return version;
  throw new WireError(
    `written at cluster version ${version}, which needs release ${firstRelease(version)}; this release reads up to version ${CLUSTER_VERSION_MAX}`,
    reader.offset - 1,
  );
}

function within(reader: ByteReader, value: number, least: number, most: number): number {
  if (value < least || value > most) throw new WireError(`${value} is not ${least}..${most}`, reader.offset);
  return value;
}

/** The founding placement is often still the wanted one: keep one list of the two then. */
function sameList(founding: readonly NodeId[], wanted: readonly NodeId[]): readonly NodeId[] {
  const same = founding.length === wanted.length && founding.every((node, at) => node === wanted[at]);
  return same ? founding : wanted;
}
