/**
 * Shard-leader hints by gossip: (group, leader, term), the term being the version, so that a stale hint never wins.
 * Debounced: a leadership that lasts shorter than the debounce is not worth a packet.
 */

import type { Gossip } from "../../consensus/host/gossip.ts";
import type { GroupId, NodeId } from "../../foundation/base/ids.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import { readGroupId } from "../../foundation/encoding/id-codec.ts";
import type { Clock, Timer } from "../../foundation/ports/clock.ts";

const DEBOUNCE_MS = 200;
const KEY_PREFIX = "leader/";
const RESIGNED_PREFIX = "resigned/";

export class LeaderGossip {
  readonly #gossip: Gossip;
  readonly #clock: Clock;
  readonly #self: NodeId;
  readonly #pending = new Map<GroupId, number>();
  /** By group: the highest term whose leader has said that it no longer leads. */
  readonly #resigned = new Map<GroupId, number>();
  #timer: Timer | null = null;
  counters = { hintsSent: 0, hintsReceived: 0 };

  constructor(gossip: Gossip, clock: Clock, self: NodeId) {
    this.#gossip = gossip;
    this.#clock = clock;
    this.#self = self;
  }

  /** This node leads `group` since `term`. */
  announce(group: GroupId, term: number): void {
    this.#pending.set(group, term);
    this.#timer ??= this.#clock.setTimer(DEBOUNCE_MS, () => this.#flush());
  }

  /** This node does not lead `group` any more: a hint that was not sent yet is not sent. */
  retract(group: GroupId): void {
    this.#pending.delete(group);
  }

  /**
   * To be called while this node knows no leader of `group`. If gossip still names this node, it announces that its term is over: nodes without
   * a replica have no other way to learn that a living leader has lost its majority or was restarted.
   */
  resign(group: GroupId): void {
    const hint = this.recall(group);
    if (hint?.leader !== this.#self || this.hasResigned(group, hint.term)) return;
    this.#resigned.set(group, hint.term);
    this.#gossip.broadcast(`${RESIGNED_PREFIX}${group}`, this.#payload(group), hint.term);
  }

  /** Whether the leader of `term` is known to have stopped leading. No node leads again in the same term. */
  hasResigned(group: GroupId, term: number): boolean {
    return this.#resigned.size !== 0 && term <= (this.#resigned.get(group) ?? -1);
  }

  /** Reads a broadcast; null when it is about something else. Throws `WireError` on damage. */
  read(
    key: string,
    version: number,
    payload: Uint8Array,
  ): { group: GroupId; leader: NodeId; term: number } | null {
    if (key.startsWith(RESIGNED_PREFIX)) this.#resigned.set(readHint(version, payload).group, version);
    if (!key.startsWith(KEY_PREFIX)) return null;
    this.counters.hintsReceived++;
    return readHint(version, payload);
  }

  /** Who was last said to lead `group`: news is told once, so whoever came to doubt it has to look it up again. */
  recall(group: GroupId): { leader: NodeId; term: number } | null {
    const key = `${KEY_PREFIX}${group}`;
    const rumour = this.#gossip.rumour(key);
    return rumour === undefined ? null : readHint(rumour.version, rumour.payload);
  }

  close(): void {
    this.#timer?.cancel();
  }

  #flush(): void {
    this.#timer = null;
    for (const [group, term] of this.#pending) {
      this.counters.hintsSent++;
      this.#gossip.broadcast(`${KEY_PREFIX}${group}`, this.#payload(group), term);
    }
    this.#pending.clear();
  }

  #payload(group: GroupId): Uint8Array {
    const writer = new ByteWriter(16);
    writer.varint(group);
    writer.nodeId(this.#self);
    return writer.take();
  }
}

function readHint(version: number, payload: Uint8Array): { group: GroupId; leader: NodeId; term: number } {
  const reader = new ByteReader(payload);
  return { group: readGroupId(reader), leader: reader.nodeId(), term: version };
}
