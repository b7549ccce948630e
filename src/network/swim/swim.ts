/**
 * One member of the gossip group, as a pure state machine in virtual time. The host passes in the time and
 * received messages, and takes out what to send and what happened. It suggests who is alive, but never
 * decides who may vote. Each mechanism has its own file; this one connects them. Call `advance` no later than
 * `nextDeadlineMs`, and `takeOutput` after every call.
 */
import { type Address, formatAddress } from "../../foundation/base/address.ts";
import { assert, unreachable } from "../../foundation/base/assert.ts";
import type { ClusterId, NodeId } from "../../foundation/base/ids.ts";
import type { Random } from "../../foundation/base/random.ts";
import { EventThrottle } from "../../foundation/scheduler/event-throttle.ts";
import { Claims } from "./claims.ts";
import { newSwimCounters, type SwimCounters } from "./counters.ts";
import { ExchangeSchedule } from "./exchange-schedule.ts";
import { LocalHealth } from "./local-health.ts";
import { isLiving, type Member, type MemberMeta } from "./member.ts";
import { MemberTable } from "./member-table.ts";
import { messageBytes, PACKET_BODY_BYTES_MAX } from "./message-size.ts";
import type { MemberRecord, Rumour, StateExchange, SwimMessage, SwimPacket } from "./messages.ts";
import { NewsSpreader } from "./news-spreader.ts";
import type { SwimOptions } from "./options.ts";
import { OutputCollector, type SwimOutput } from "./output.ts";
import { ProbeRing } from "./probe-ring.ts";
import { Prober } from "./prober.ts";
import { Responder } from "./responder.ts";
import { Rumours, rumourOf } from "./rumours.ts";
import { Self } from "./self.ts";
import { Sequences } from "./sequences.ts";
import { Suspicions } from "./suspicions.ts";

/** What is not kept arrives with a later state exchange. */
const CLUSTERS_MAX = 4;

/**
 * Broadcasts that a member hears before it has a cluster. Its seeds may belong to several, and the leaders and map versions of another
 * cluster would displace those of its own. So they are kept by cluster, and neither used nor spread until it has entered one.
 */
class EarlyRumours {
  readonly #keysMax: number;
  readonly #byCluster = new Map<ClusterId | null, Rumours>();

  constructor(keysMax: number) {
    this.#keysMax = keysMax;
  }

  keep(cluster: ClusterId, rumour: Rumour): void {
    if (!this.#byCluster.has(cluster) && this.#byCluster.size < CLUSTERS_MAX)
      this.#byCluster.set(cluster, new Rumours(this.#keysMax));
    this.#byCluster.get(cluster)?.accept(rumour);
  }

  /** Returns those of `cluster`, the oldest first, and forgets all. */
  take(cluster: ClusterId | null): readonly Rumour[] {
    const kept = this.#byCluster.get(cluster)?.latest(Number.POSITIVE_INFINITY) ?? [];
    this.#byCluster.clear();
    return kept.reverse();
  }
}

export interface SwimStart {
  /** This member's metadata: id, nonce, address and the rest. */
  readonly meta: MemberMeta;
  /** From `resolveSwimOptions`. */
  readonly options: SwimOptions;
  readonly random: Random;
  /** Monotonic milliseconds of the caller's clock, as in every call. */
  readonly nowMs: number;
}

const FOREIGN_EVENT_INTERVAL_MS = 5_000;
const HEARD_EVENT_INTERVAL_MS = 200;

export class Swim {
  readonly #options: SwimOptions;
  readonly #output = new OutputCollector();
  readonly #counters = newSwimCounters();
  readonly #health: LocalHealth;
  readonly #table: MemberTable;
  readonly #news: NewsSpreader;
  readonly #self: Self;
  readonly #suspicions = new Suspicions();
  readonly #claims: Claims;
  readonly #prober: Prober;
  readonly #responder: Responder;
  readonly #rumours: Rumours;
  readonly #early: EarlyRumours;
  /** Whether broadcasts that `sender` passes on are taken in. null stands for those heard before this member had a cluster. */
  trustsRumoursOf: (sender: NodeId | null) => boolean = () => true;
  readonly #exchanges: ExchangeSchedule;
  readonly #foreign = new EventThrottle(FOREIGN_EVENT_INTERVAL_MS);
  readonly #heard = new EventThrottle(HEARD_EVENT_INTERVAL_MS);
  readonly #sequences: Sequences;
  #nowMs: number;
  #leaveCompleted = false;

  /** Throws `RangeError` if `start.meta` cannot be gossiped (see `memberMetaProblem`). */
  constructor(start: SwimStart) {
    const { options, random, nowMs } = start;
    this.#options = options;
    this.#nowMs = nowMs;
    this.#health = new LocalHealth(options.lhmMax);
    this.#table = new MemberTable(options.membersMax);
    this.#news = new NewsSpreader(options, this.#table, random, nowMs);
    this.#self = new Self(start.meta, this.#news, this.#health, this.#counters, nowMs);
    this.#rumours = new Rumours(options.rumourKeysMax);
    this.#early = new EarlyRumours(options.rumourKeysMax);
    this.#exchanges = new ExchangeSchedule(options, this.#self, this.#table, random, nowMs);
    this.#sequences = new Sequences(random);
    const parts = {
      options,
      random,
      self: this.#self,
      table: this.#table,
      suspicions: this.#suspicions,
      news: this.#news,
      ring: new ProbeRing(random),
      health: this.#health,
      sequences: this.#sequences,
      output: this.#output,
      counters: this.#counters,
    };
    this.#claims = new Claims({
      ...parts,
      probeSoon: (id, claim) => this.#prober.soon(this.#nowMs, id, claim),
      refuted: (id) => this.#prober.refuted(id),
      contest: (at, claim) => this.#responder.contest(at, claim),
    });
    this.#prober = new Prober(
      {
        ...parts,
        send: (to, messages) => this.#send(to, messages),
        failed: (at, id) => this.#probeFailed(at, id),
      },
      nowMs,
    );
    this.#responder = new Responder({
      ...parts,
      prober: this.#prober,
      send: (to, messages) => this.#send(to, messages),
      proved: (at, claim) => this.#claims.alive(at, claim, true),
    });
  }

  /** This member. */
  get self(): Member {
    return this.#self.member;
  }

  /** `host:port` of this member. */
  whoami(): string {
    return formatAddress(this.#self.meta.address);
  }

  /** All known members, this one first, including dead ones and those that left. */
  members(): readonly Member[] {
    return [this.#self.member, ...this.#table.all()];
  }

  member(id: NodeId): Member | undefined {
    return id === this.#self.id ? this.#self.member : this.#table.get(id);
  }

  /** Living members, this one included. */
  get livingCount(): number {
    return this.#table.livingCount + 1;
  }

  /** Lifeguard's local health score: 0 = healthy. */
  get localHealth(): number {
    return this.#health.score;
  }

  get counters(): Readonly<SwimCounters> {
    return this.#counters;
  }

  /** Equal on members that agree on who lives, and at which incarnation. */
  checksum(): string {
    return viewChecksum(this.members());
  }

  /** When `advance` must be called at the latest. If this is in the past, call it now. */
  nextDeadlineMs(): number {
    return Math.min(
      this.#prober.nextDeadlineMs(),
      this.#suspicions.nextDeadlineMs(),
      this.#responder.nextDeadlineMs(),
      this.#news.nextDeadlineMs(),
      this.#exchanges.nextDeadlineMs(),
    );
  }

  /** Does everything that is due. `nowMs` never goes back, here and in every other call. */
  advance(nowMs: number): void {
    this.#enter(nowMs);
    this.#prober.advance(nowMs);
    for (const id of this.#suspicions.expire(nowMs)) this.#claims.suspicionExpired(nowMs, id);
    this.#responder.advance(nowMs);
    this.#table.reapLeft(nowMs - this.#options.leftRetentionMs, nowMs + this.#options.leftRetentionMs);
    for (const member of this.#news.round(nowMs)) this.#send(member.address, []);
    for (const address of this.#exchanges.due(nowMs)) this.#dial(address);
  }

  /** A datagram arrived. */
  receive(nowMs: number, from: Address, packet: SwimPacket): void {
    this.#enter(nowMs);
    if (this.#isForeign(from, packet)) return;
    this.#counters.packetsReceived++;
    if (packet.messages.length === 0) {
      this.#prober.refuted(packet.sender);
      this.#suspicions.restart(nowMs, packet.sender);
    }
    // Claims come first, so that answers to the same packet take them into account: a suspect's ack carries
    // its refutation.
    for (const message of packet.messages) this.#hear(message, packet);
    for (const message of packet.messages) this.#serve(message, packet.sender, from);
    this.#greet(packet.sender, from);
  }

  /**
   * Asks `address` whether `target` lives there, and expects no answer. The question is for the process that
   * is there now: if it has no cluster, it learns that this cluster looks for a member at its address.
   */
  look(nowMs: number, address: Address, target: NodeId): void {
    this.#enter(nowMs);
    this.#send(address, [{ type: "ping", sequence: this.#sequences.next(), target }]);
  }

  /** A packet without messages says that its sender is alive but cannot answer now. It ends the probes of that sender, and renews its time to refute. */
  keepAlivePacket(): SwimPacket {
    return { ...this.#header(), messages: [] };
  }

  /** The living member that listens at `address`. */
  livingAt(address: Address): Member | undefined {
    return this.#table.livingAt(address);
  }

  /** Another member sent its state; returns ours. */
  receiveState(nowMs: number, from: Address, state: StateExchange): StateExchange {
    this.#enter(nowMs);
    if (this.#isForeign(from, state)) return { ...this.#header(), members: [], rumours: [] };
    if (!this.#isMirror(state)) this.#merge(state);
    return this.#state();
  }

  /** `to` answered our state with `state`. */
  mergeState(nowMs: number, to: Address, state: StateExchange): void {
    this.#enter(nowMs);
    const { sender: peer, clusterId } = state;
    const mirrored = this.#isMirror(state);
    this.#exchanges.finished(to, mirrored || peer !== this.#self.id ? peer : null);
    if (mirrored) {
      this.#output.event({ type: "self-met", address: to });
      return;
    }
    if (this.#isForeign(to, state)) return;
    this.#merge(state);
    this.#output.event({ type: "exchange-completed", address: to, peer, clusterId });
  }

  /** `to` could not be reached or did not answer. It is retried automatically. */
  exchangeFailed(nowMs: number, to: Address): void {
    this.#enter(nowMs);
    this.#counters.exchangesFailed++;
    this.#exchanges.finished(to, null);
  }

  /** Whether the target of a stream ping answered. */
  streamPingResult(nowMs: number, sequence: number, acknowledged: boolean): void {
    this.#enter(nowMs);
    this.#prober.streamPingResult(sequence, acknowledged);
  }

  /**
   * Exchanges state with `addresses` soon, and repeats it while no member is known there. A later call
   * replaces the seeds, so the caller resolves names again.
   */
  join(nowMs: number, addresses: readonly Address[]): void {
    this.#enter(nowMs);
    assert(!this.#self.leaving, "a member that leaves does not join");
    this.#exchanges.setSeeds(nowMs, addresses);
  }

  /** Something that gossip should have told is not known here: exchanges state with a random member, now and not at the next interval. */
  catchUp(nowMs: number): void {
    this.#enter(nowMs);
    this.#exchanges.hurry(nowMs);
  }

  /** Exchanges state with the living member `id` now. Unlike gossip, which may miss a member, this is acknowledged. */
  exchangeWith(nowMs: number, id: NodeId): void {
    this.#enter(nowMs);
    const member = this.#table.get(id);
    if (member !== undefined && isLiving(member)) this.#dial(member.address);
  }

  /** Announces that this member leaves. Keep it running until `leave-completed`. */
  leave(nowMs: number): void {
    this.#enter(nowMs);
    if (this.#self.leaving) return;
    this.#self.leave(nowMs);
  }

  /** Spreads new metadata with a new incarnation. Id and nonce stay. Throws `RangeError` if it is invalid. */
  updateMeta(nowMs: number, meta: MemberMeta): void {
    this.#enter(nowMs);
    const { id, nonce, clusterId } = this.#self.meta;
    if (meta.id !== id || meta.nonce !== nonce) throw new RangeError("a member's id and nonce cannot change");
    this.#self.update(meta);
    if (meta.clusterId === clusterId) return;
    this.#dropForeigners(nowMs);
    const early = this.#early.take(meta.clusterId);
    if (this.trustsRumoursOf(null)) for (const rumour of early) this.#hearRumour(rumour, meta.clusterId);
  }

  /** The latest broadcast for `key` that this member has heard. */
  rumour(key: string): Rumour | undefined {
    return this.#rumours.get(key);
  }

  /**
   * Broadcasts `payload` to all members. For each `key` the highest `version` wins; by default it is one
   * above the highest known. Returns false if the broadcast is not new, or if there are too many keys.
   */
  broadcast(nowMs: number, key: string, payload: Uint8Array, version?: number): boolean {
    this.#enter(nowMs);
    const rumour = rumourOf(this.#self.id, key, version ?? this.#rumours.versionOf(key) + 1, payload);
    const news = this.#rumours.accept(rumour);
    if (news) this.#news.spreadRumour(rumour);
    return news;
  }

  /** Probes `id` out of turn, because something made it doubtful, such as a broken link. Declares nothing. */
  probeNow(nowMs: number, id: NodeId): void {
    this.#enter(nowMs);
    this.#prober.soon(nowMs, id, null);
  }

  /** Removes a dead member for good: it is not contacted any more, and old gossip does not revive it. */
  forget(nowMs: number, id: NodeId): boolean {
    this.#enter(nowMs);
    const member = this.#table.get(id);
    if (member === undefined || member.state === "alive" || member.state === "suspect") return false;
    this.#table.remove(id);
    this.#table.bury(id, member.incarnation, nowMs + this.#options.leftRetentionMs);
    return true;
  }

  /** What to send, and what happened, since the last call. */
  takeOutput(): SwimOutput {
    // Also the answer to a ping may have carried the farewell for the last time.
    this.#checkLeave();
    return this.#output.take();
  }

  /**
   * Advances the time, and notices if this process was paused. Then other members are not to blame for the
   * silence.
   */
  #enter(nowMs: number): void {
    assert(nowMs >= this.#nowMs, "time does not go back", { nowMs, lastMs: this.#nowMs });
    const lateMs = nowMs - Math.max(this.nextDeadlineMs(), this.#nowMs);
    this.#nowMs = nowMs;
    if (lateMs <= this.#options.pingTimeoutMs) return;
    this.#counters.pauses++;
    this.#health.apply(1);
    this.#suspicions.postpone(lateMs);
    this.#prober.abandon();
  }

  #hear(message: SwimMessage, { sender, clusterId }: SwimPacket): void {
    switch (message.type) {
      case "alive":
      case "suspect":
      case "dead":
      case "left":
        this.#claims.hear(this.#nowMs, message, sender);
        break;
      case "rumour":
        if (this.trustsRumoursOf(sender)) this.#hearRumour(message, clusterId);
        break;
      case "ping":
      case "ping-request":
      case "ack":
      case "nack":
        break;
      default:
        unreachable(message);
    }
  }

  #serve(message: SwimMessage, sender: NodeId, from: Address): void {
    switch (message.type) {
      case "ping":
        this.#responder.ping(this.#nowMs, message, sender, from);
        break;
      case "ping-request":
        this.#responder.pingRequest(this.#nowMs, message, from);
        break;
      case "ack":
        this.#responder.ack(this.#nowMs, message, sender);
        break;
      case "nack":
        this.#prober.nacked(message.sequence);
        break;
      case "alive":
      case "suspect":
      case "dead":
      case "left":
      case "rumour":
        break;
      default:
        unreachable(message);
    }
  }

  /** An unknown sender has a history that we missed, so ask for its state. */
  #greet(sender: NodeId, from: Address): void {
    if (sender === this.#self.id || this.#table.get(sender) !== undefined) return;
    if (this.#table.buriedAt(this.#nowMs, sender) >= 0) return;
    if (this.#exchanges.meetStranger(this.#nowMs, from)) this.#dial(from);
  }

  #probeFailed(nowMs: number, id: NodeId): void {
    const member = this.#table.get(id);
    if (member === undefined) return;
    const { incarnation } = member;
    this.#claims.suspect(nowMs, { type: "suspect", member: id, incarnation, accuser: this.#self.id });
  }

  #hearRumour(rumour: Rumour, cluster: ClusterId | null): void {
    if (cluster !== null && this.#self.meta.clusterId === null) {
      this.#early.keep(cluster, rumour);
      return;
    }
    if (!this.#rumours.accept(rumour)) {
      if (this.#rumours.versionOf(rumour.key) < 0) this.#counters.rumoursRefused++;
      return;
    }
    this.#news.spreadRumour(rumour);
    const { key, version, payload, origin } = rumour;
    this.#output.event({ type: "broadcast-received", key, version, payload, from: origin });
  }

  #merge(state: StateExchange): void {
    for (const record of state.members) this.#claims.merge(this.#nowMs, record, state.sender);
    if (!this.trustsRumoursOf(state.sender)) return;
    for (const rumour of state.rumours) this.#hearRumour(rumour, state.clusterId);
  }

  /** Whether `state` is our own, returned by the network. */
  #isMirror(state: StateExchange): boolean {
    if (state.sender !== this.#self.id) return false;
    const own = state.members.find((record) => record.meta.id === this.#self.id);
    return own?.meta.nonce === this.#self.meta.nonce;
  }

  /**
   * Clusters never merge, so messages of another cluster are ignored. Members without a cluster may speak to
   * anybody.
   */
  #isForeign(
    from: Address,
    said: {
      readonly sender: NodeId;
      readonly clusterId: ClusterId | null;
      readonly messages?: readonly SwimMessage[];
    },
  ): boolean {
    const ours = this.#self.meta.clusterId;
    const { clusterId: theirs, sender } = said;
    if (theirs === null || ours === theirs) return false;
    if (ours === null) {
      if (this.#heard.allow(this.#nowMs, theirs))
        this.#output.event({ type: "cluster-heard", from, clusterId: theirs });
      return false;
    }
    this.#counters.foreignIgnored++;
    if (this.#table.get(sender)?.meta.clusterId === null) this.#claims.renounce(this.#nowMs, sender);
    const seeks = said.messages === undefined ? null : soughtBy(sender, said.messages, this.#self.id);
    // The throttle must not hide that they look for a member here.
    if (this.#foreign.allow(this.#nowMs, seeks === null ? theirs : `${theirs} ${seeks}`)) {
      this.#output.event({ type: "foreign-cluster", from, clusterId: theirs, seeks });
    }
    return true;
  }

  #dropForeigners(nowMs: number): void {
    const ours = this.#self.meta.clusterId;
    if (ours === null) return;
    for (const { id, meta } of [...this.#table.all()]) {
      if (meta.clusterId !== null && meta.clusterId !== ours) this.#claims.renounce(nowMs, id);
    }
  }

  #checkLeave(): void {
    if (!this.#self.leaving || this.#leaveCompleted) return;
    if (this.#news.isSpreading(this.#self.id) && this.#table.livingCount > 0) return;
    this.#leaveCompleted = true;
    this.#output.event({ type: "leave-completed" });
  }

  #dial(address: Address): void {
    this.#output.exchange(address, this.#state());
  }

  #send(to: Address, messages: SwimMessage[]): void {
    let bytesFree = PACKET_BODY_BYTES_MAX;
    for (const message of messages) bytesFree -= messageBytes(message);
    this.#news.fill(messages, bytesFree);
    if (messages.length === 0) return;
    this.#counters.packetsSent++;
    this.#output.datagram(to, { messages, ...this.#header() });
  }

  #state(): StateExchange {
    const members: MemberRecord[] = [this.#self.record];
    for (const { meta, state, incarnation } of this.#table.all()) members.push({ meta, state, incarnation });
    const rumours = this.#rumours.latest(this.#options.exchangeRumourBytesMax);
    return { ...this.#header(), members, rumours };
  }

  #header(): { readonly sender: NodeId; readonly clusterId: ClusterId | null } {
    return { sender: this.#self.id, clusterId: this.#self.meta.clusterId };
  }
}

/** The member of its own cluster that `sender` looks for at the address of `self`, or null. */
function soughtBy(sender: NodeId, messages: readonly SwimMessage[], self: NodeId): NodeId | null {
  for (const message of messages)
    if (message.type === "ping" && message.target !== self && message.target !== sender)
      return message.target;
  return null;
}

/**
 * A short text for a view of the group. Members that agree on who lives have the same one.
 *
 * FNV-1a, 32 bit, over the sorted `id:incarnation` of the living, as 8 hexadecimal digits.
 */
function viewChecksum(members: readonly Member[]): string {
  const lines = members.filter(isLiving).map((member) => `${member.id}:${member.incarnation}\n`);
  let hash = 0x811c9dc5;
  for (const line of lines.sort()) {
    for (let at = 0; at < line.length; at++) hash = Math.imul(hash ^ line.charCodeAt(at), 0x01000193);
  }
  return (hash >>> 0).toString(16).padStart(8, "0");
}
