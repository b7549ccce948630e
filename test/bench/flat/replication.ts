/** The two ways in which a flat node replicates a log: through a leader that never changes, and with the product's Raft core. */
import { EMPTY_CONFIGURATION } from "../../../src/consensus/raft/configuration.ts";
import { resolveRaftOptions } from "../../../src/consensus/raft/options.ts";
import { Raft } from "../../../src/consensus/raft/raft.ts";
import { encodeRaftMessage, readRaftMessage } from "../../../src/consensus/raft-codec/raft-codec.ts";
import { logIndex, nodeId, term } from "../../../src/foundation/base/ids.ts";
import { Random } from "../../../src/foundation/base/random.ts";
import type { ByteReader } from "../../../src/foundation/encoding/byte-reader.ts";
import { ByteSlab } from "../../../src/foundation/encoding/byte-slab.ts";
import { UNCORRECTED_CLOCK } from "../../../src/network/net/system-clock.ts";
import { type Link, REPLICATION_FRAME } from "./connections.ts";
import { NODES } from "./parts.ts";

/** The replica of a shard, as its replication sees it. Nodes are numbered from 0. */
export interface Replica {
  readonly id: number;
  readonly self: number;
  readonly leader: number;
  readonly links: readonly Link[];
  /** The log has received `entry`. No other replica applies it before this call, if this one holds a lease. */
  onAppended(entry: Uint8Array): void;
  apply(entry: Uint8Array): void;
}

export interface Replication {
  readonly hasLeader: boolean;
  /** Returns whether the local log has every entry that may be visible anywhere. */
  useLease(): boolean;
  propose(entry: Uint8Array): void;
  receive(from: number, message: ByteReader): void;
  /** Sends and applies what is due, at the end of a turn. */
  advance(): void;
  tick(): void;
}

const APPEND = 0;
const ACKNOWLEDGE = 1;
const COMMIT = 2;

/** The leader commits an entry when all followers have it, so every replica holds a permanent lease. */
export class FixedLeader implements Replication {
  readonly hasLeader = true;
  readonly #replica: Replica;
  readonly #slab = new ByteSlab();
  readonly #unapplied: Uint8Array[] = [];
  /** The last index of each node, as far as this one knows. */
  readonly #last = new Int32Array(NODES);
  #commit = 0;
  #applied = 0;
  /** The last index that was acknowledged by a follower, or announced as committed by the leader. */
  #reported = 0;

  constructor(replica: Replica) {
    this.#replica = replica;
  }

  useLease(): boolean {
    return true;
  }

  propose(entry: Uint8Array): void {
    this.#append(entry);
    this.#send(APPEND, 0, entry);
  }

  receive(from: number, message: ByteReader): void {
    const type = message.u8();
    const index = message.varint();
    if (type === APPEND) this.#append(message.bytes());
    else if (type === COMMIT) this.#commit = index;
    else {
      this.#last[from] = index;
      this.#commit = Math.min(this.#last[0], this.#last[1], this.#last[2]);
    }
  }

  advance(): void {
    const { self, leader } = this.#replica;
    const index = self === leader ? this.#commit : this.#last[self];
    if (index > this.#reported) this.#send(self === leader ? COMMIT : ACKNOWLEDGE, index, null);
    this.#reported = index;
    for (; this.#applied < this.#commit; this.#applied++) this.#replica.apply(this.#unapplied.shift());
  }

  tick(): void {}

  #append(entry: Uint8Array): void {
    this.#last[this.#replica.self]++;
    this.#unapplied.push(this.#slab.keep(entry));
    this.#replica.onAppended(entry);
  }

  /** Sends a message from the leader to both followers, or from a follower to the leader. */
  #send(type: number, index: number, entry: Uint8Array | null): void {
    const { id, self, leader, links } = this.#replica;
    for (let node = 0; node < NODES; node++) {
      if ((node === leader) === (self === leader)) continue;
      const writer = links[node].beginFrame(id, REPLICATION_FRAME);
      writer.u8(type);
      writer.varint(index);
      if (entry !== null) writer.bytes(entry);
      links[node].endFrame();
    }
  }
}

const IDS = Array.from({ length: NODES }, (_, node) => nodeId(String(node + 1).padStart(16, "0")));
const LOG_BYTES_MAX = 4 * 1024 * 1024;
/** A flat node does not retry its batches, so no election may follow the first one. */
const OPTIONS = resolveRaftOptions({ electionTimeoutTicks: 1_000_000 });

/** Drives the Raft core with read leases and commit offers, and with a log that is only in memory. */
export class RaftReplication implements Replication {
  readonly #replica: Replica;
  readonly #raft: Raft;
  readonly #slab = new ByteSlab();
  /** The last index that the replica has been notified of. */
  #appended = 0;

  constructor(replica: Replica) {
    this.#replica = replica;
    this.#raft = new Raft({
      self: IDS[replica.self],
      options: OPTIONS,
      random: new Random(1, replica.self),
      base: { index: logIndex(0), term: term(0), configuration: { ...EMPTY_CONFIGURATION, voters: IDS } },
      hardState: { term: term(0), vote: null, commit: logIndex(0) },
      entries: [],
      offersCommits: () => true,
      leaseHost: {
        clock: UNCORRECTED_CLOCK,
        isEnabled: () => true,
        machineMs: () => Date.now(),
        onClockFault: (fault) => console.error(fault),
      },
    });
    if (replica.self === replica.leader) this.#raft.campaign();
  }

  get hasLeader(): boolean {
    return this.#raft.leader !== null;
  }

  useLease(): boolean {
    return this.#raft.useLease();
  }

  propose(entry: Uint8Array): void {
    const { type } = this.#raft.propose([this.#slab.keep(entry)]);
    if (type !== "proposed") throw new Error(`a proposal failed: ${type}`);
    this.#notifyOfEntries();
  }

  receive(from: number, message: ByteReader): void {
    this.#raft.step(readRaftMessage(message, IDS[from], this.#raft.self, this.#slab));
    this.#notifyOfEntries();
  }

  advance(): void {
    const raft = this.#raft;
    const replica = this.#replica;
    while (raft.hasReady()) {
      const { persist, messages, committed } = raft.ready();
      for (const message of messages) {
        const link = replica.links[IDS.indexOf(message.to)];
        encodeRaftMessage(link.beginFrame(replica.id, REPLICATION_FRAME), message);
        link.endFrame();
      }
      if (persist !== null) raft.persisted(persist.receipt);
      for (const entry of committed) {
        if (entry.kind === "data" && entry.data.length > 0) replica.apply(entry.data);
        raft.appliedTo(entry.index);
      }
    }
    if (raft.logBytes <= LOG_BYTES_MAX) return;
    const cut = Math.min(raft.applied, raft.heldByAll);
    if (cut >= raft.firstIndex) raft.compact(logIndex(cut));
  }

  tick(): void {
    this.#raft.tick();
  }

  #notifyOfEntries(): void {
    const { lastIndex } = this.#raft;
    if (lastIndex === this.#appended) return;
    for (const entry of this.#raft.entriesAfter(this.#appended))
      if (entry.kind === "data" && entry.data.length > 0) this.#replica.onAppended(entry.data);
    this.#appended = lastIndex;
  }
}
