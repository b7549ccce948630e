/**
 * The eventual keyspaces of one node: beside the strong path, and without a leader. A write gets a stamp above what its replicas hold, and takes effect as soon as it is in
 * this node's memory. The other replicas are told at once, and fetch later what they have missed.
 */

import type { NodeId } from "../../foundation/base/ids.ts";
import { ReadPace } from "../../foundation/scheduler/read-pace.ts";
import type { Channel } from "../../network/transport/channel.ts";
import type { HybridTime } from "../crdt/hybrid-clock.ts";
import { isNewer, type LwwRecord } from "../crdt/lww-map.ts";
import { branchOf } from "../crdt/range-digests.ts";
import { serveReplica } from "./answering.ts";
import { CallQueue } from "./call-queue.ts";
import { type Collection, KINDS } from "./collection.ts";
import { CommonPast } from "./common-past.ts";
import { type Demand, remainingDemand, TooFewAnswersError } from "./consistency.ts";
import { type EventualPeers, Exchanges } from "./exchanges.ts";
import { Farewell, type FarewellTerms } from "./farewell.ts";
import { gather } from "./gathering.ts";
import { needsOf } from "./needs.ts";
import { Neighbourhood } from "./neighbourhood.ts";
import type { Place } from "./owners.ts";
import { type Page, Pages } from "./pages.ts";
import { ASK_READ, ASK_RECORD, type Survey } from "./questions.ts";
import { Quota } from "./quota.ts";
import { Receiving } from "./receiving.ts";
import { Repair } from "./repair.ts";
import type { KeyedRecord, Replica } from "./replica.ts";
import { DEFAULT_SETTINGS } from "./settings.ts";
import { Spreading } from "./spreading.ts";
import { type Findings, lateReportError, NO_FINDINGS, StampInquiries } from "./stamp-inquiries.ts";

/** Writes that wait for nobody, in one turn of the event loop: a program that writes in a loop leaves time for the links, too. */
const WRITES_IN_TURN_MAX = 400;
/** Longer than a round trip. */
const SURVEY_BACK_MS = 1_000;
const DONE: Promise<void> = Promise.resolve();

export class Eventual {
  readonly replica: Replica;
  readonly #node: EventualPeers;
  readonly #exchanges: Exchanges;
  readonly #neighbourhood: Neighbourhood;
  readonly #past: CommonPast;
  readonly #repair: Repair;
  readonly #pages: Pages;
  readonly #spreading: Spreading;
  readonly #receiving: Receiving;
  readonly #farewell: Farewell;
  readonly #inquiries: StampInquiries;
  readonly #readPace: ReadPace;
  readonly #queue = new CallQueue();
  readonly #reading = new Set<Quota>();
  readonly #surveyedBackAtMs = new Map<NodeId, number>();
  #writes = 0;
  #writesInTurn = 0;
  /** Resolves in the next turn; null: there is time. */
  #nextTurn: Promise<void> | null = null;

  constructor(node: EventualPeers, replica: Replica) {
    this.#node = node;
    this.replica = replica;
    this.#readPace = new ReadPace(node.clock);
    this.#neighbourhood = new Neighbourhood(node);
    const latestMs = [...replica.collections.values()].reduce((ms, { latest }) => Math.max(ms, latest.ms), 0);
    this.#past = new CommonPast(() => this.#neighbourhood.living, latestMs, node.clock.nowMs());
    this.#receiving = new Receiving(node.clock, replica, this.#neighbourhood);
    this.#exchanges = new Exchanges(node, (news) => this.#receiving.hear(news));
    serveReplica(this.#exchanges, {
      clock: node.clock,
      replica,
      receiving: this.#receiving,
      surveyed: (from, hasAllMs) => this.#surveyed(from, hasAllMs),
    });
    const parts = {
      node,
      replica,
      exchanges: this.#exchanges,
      neighbourhood: this.#neighbourhood,
      past: this.#past,
    };
    this.#inquiries = new StampInquiries(parts);
    this.#spreading = new Spreading(node, this.#exchanges);
    this.#repair = new Repair(parts, (peer, survey) => this.#inquiries.surveyed(peer, survey));
    this.#pages = new Pages(parts);
    this.#farewell = new Farewell(parts);
    replica.onSettings = () => this.#repair.suspect();
    if (!replica.isUnused) this.#repair.start();
  }

  counters(): Record<string, number> {
    const { received, news } = this.#receiving.counters;
    const { rounds, roundsFailed } = this.#repair.counters;
    return {
      eventual_writes_total: this.#writes,
      eventual_records_received_total: received,
      eventual_records_taken_total: news,
      eventual_records_repaired_total: this.#repair.fetched,
      eventual_repairs_total: rounds,
      eventual_repairs_failed_total: roundsFailed,
    };
  }

  gauges(): Record<string, number> {
    return {
      eventual_keys: this.replica.keys,
      eventual_tombstones: this.replica.tombstones,
      eventual_accounted_bytes: this.replica.bytes,
    };
  }

  /** Where `group` of `collection` lies. */
  placeOf(collection: Collection, group: string): Place {
    const owners = this.#neighbourhood.ownersOf(collection.settings);
    return owners.at(owners.isUniform ? 0 : branchOf(group));
  }

  /** Runs `call` once the earlier calls on `groups` of the collection `id` have been applied. `groups` null: on its whole keyspace. */
  inOrder<Result>(
    id: string,
    groups: readonly string[] | null,
    call: () => Promise<Result>,
  ): Promise<Result> {
    return this.#readPace.after(this.#queue.run(this.replica.collection(id).name, groups, null, call));
  }

  /** Like {@link Eventual.inOrder}, for a call that stamps records. It first asks their holders, where that is necessary. */
  afterInquiry<Result>(
    id: string,
    groups: readonly string[],
    demand: Demand,
    call: (findings: Findings) => Promise<Result>,
  ): Promise<Result> {
    const collection = this.replica.collection(id);
    const inquiry = this.#inquiries.begin(collection, groups, demand);
    return this.#queue.run(collection.name, groups, inquiry, (findings) => call(findings ?? NO_FINDINGS));
  }

  /**
   * Like {@link Eventual.afterInquiry}, for a change of the settings of `keyspace`. For a drop, `call` also gets a time that no record of
   * the keyspace exceeds on any member.
   */
  afterSettingsInquiry<Result>(
    keyspace: string,
    isDrop: boolean,
    demand: Demand,
    call: (above: HybridTime | null, latestMs: number) => Promise<Result>,
  ): Promise<Result> {
    const kinds = isDrop ? [KINDS.values, KINDS.counters, KINDS.sets] : [];
    const collections = kinds.map((kind) => this.replica.collection(kind + keyspace));
    const everywhere = this.#neighbourhood.ownersOf(DEFAULT_SETTINGS).at(0);
    const settings = this.#inquiries.begin(this.replica.collection(KINDS.settings), [keyspace], demand);
    const asked = everywhere.others.length === 0 ? [] : collections;
    const latest = asked.map((each) => this.#inquiries.latestOf(each, everywhere, demand));
    const ready =
      settings === null && latest.length === 0 ? null : Promise.all([settings, Promise.all(latest)]);
    return this.#queue.run(keyspace, null, ready, (found) => {
      const times = [...(found?.[1] ?? []), ...collections.map((each) => each.latest)];
      return call(found?.[0]?.above(keyspace) ?? null, Math.max(0, ...times.map(({ ms }) => ms)));
    });
  }

  /** Stamps and applies a write at once. `findings` come from {@link Eventual.afterInquiry}. @see Replica.write */
  write(
    id: string,
    key: string,
    value: string | null,
    expiresMs: number,
    group: string,
    demand: Demand,
    findings = NO_FINDINGS,
  ): Promise<void> {
    const written = this.replica.write(
      id,
      key,
      value,
      expiresMs,
      this.#node.clock.wallMs(),
      findings.above(group),
    );
    const { waitedMs, isComplete } = findings;
    const left = waitedMs < 1 ? demand : remainingDemand(demand, waitedMs);
    const confirmed = this.spread(written, group, left);
    return isComplete ? confirmed : confirmed.then(() => this.recheck(written, left));
  }

  /**
   * Rejects with {@link TooFewAnswersError} unless `written` has won on the members that `demand` requires. It is for a write that they have
   * confirmed, but whose inquiry they had missed.
   */
  async recheck({ id, key, record }: KeyedRecord, demand: Demand): Promise<void> {
    const collection = this.replica.collection(id);
    if (collection.isGrouped) return;
    const place = this.placeOf(collection, key);
    if (await this.#inquiries.confirmIsLatest(collection, place, key, record.stamp, demand)) return;
    throw lateReportError(place, demand.consistency);
  }

  /**
   * Tells the others of what was written here, in `group`. Rejects with {@link TooFewAnswersError} if fewer have it in time than demanded: the write
   * stays, and spreads all the same.
   */
  spread(written: KeyedRecord, group: string, demand: Demand): Promise<void> {
    this.#writes++;
    const collection = this.replica.collection(written.id);
    const place = this.placeOf(collection, group);
    this.#repair.start();
    if (!place.isOwn) this.#repair.misplaced();
    const needsDisk = demand.consistency !== "none" && collection.settings.storage === "disk";
    const settings = needsDisk ? this.replica.settingsOf(written.id) : null;
    const confirmed = this.#spreading.tell(place, written, demand, settings);
    const stored = this.replica.keeping?.stored(written.id) ?? null;
    if (stored !== null) return Promise.all([stored, confirmed]).then(() => undefined);
    return confirmed ?? this.#pace();
  }

  /** Also sends `written` to the members that do not own it, without waiting. */
  broadcast(written: KeyedRecord, group: string): void {
    const place = this.placeOf(this.replica.collection(written.id), group);
    if (place.others.length === this.#neighbourhood.others.length) return;
    const everywhere = this.#neighbourhood.ownersOf(DEFAULT_SETTINGS).at(0);
    void this.#spreading.tell(everywhere, written, { consistency: "none", timeoutMs: 1 });
  }

  /** Whether a read of `group` that waits for nobody needs nobody. */
  isHere(collection: Collection, group: string): boolean {
    return this.placeOf(collection, group).isOwn;
  }

  /**
   * The records of `group` by key, as the newest that this node and those asked have, without what is deleted or has ended. Where this node should not hold them, one other is asked at
   * least. Rejects with {@link TooFewAnswersError}.
   */
  read(id: string, group: string, demand: Demand): Promise<ReadonlyMap<string, LwwRecord>> {
    return this.#read(id, group, null, demand);
  }

  /** Like {@link Eventual.read} for one record, which may be deleted or have ended. */
  async readRecord(id: string, key: string, demand: Demand): Promise<LwwRecord | undefined> {
    return (await this.#read(id, this.replica.collection(id).groupOf(key), key, demand)).get(key);
  }

  async #read(
    id: string,
    group: string,
    onlyKey: string | null,
    demand: Demand,
  ): Promise<ReadonlyMap<string, LwwRecord>> {
    const collection = this.replica.collection(id);
    const withDeleted = onlyKey !== null;
    const place = this.placeOf(collection, group);
    const found = new Map<string, LwwRecord>();
    for (const key of onlyKey === null ? collection.keysOfGroup(group) : [onlyKey]) {
      const record = collection.map.get(key);
      if (record !== undefined) found.set(key, record);
    }
    const demanded = needsOf(demand.consistency, place);
    const needs = demanded.length === 0 && !place.isOwn ? [{ count: 1, zone: null }] : demanded;
    if (needs.length === 0) return withDeleted ? found : this.#living(collection, found);
    const quota = new Quota(place, needs);
    this.#reading.add(quota);
    const { clock } = this.#node;
    const spec = onlyKey !== null && collection.isGrouped ? ASK_RECORD : ASK_READ;
    const ask = (peer: NodeId): Promise<boolean> =>
      this.#readFrom(peer, spec, [id, onlyKey ?? group], found, place);
    const preferred = quota.isMetBy(place.near) ? place.near : place.others;
    const isEnough = await gather({
      clock,
      peers: place.others,
      preferred,
      quota,
      timeoutMs: demand.timeoutMs,
      ask,
    });
    this.#reading.delete(quota);
    if (!isEnough) throw new TooFewAnswersError("the value may be stale", quota.answered, quota.needed, true);
    return withDeleted ? found : this.#living(collection, found);
  }

  /** @see Pages.read */
  page(id: string, from: number): Promise<Page> {
    return this.#pages.read(this.replica.collection(id), from);
  }

  /** Removes what has ended by now. It does so by itself, too, but not at once. */
  age(): void {
    this.#repair.age();
  }

  /** Compares this replica with all others now. Resolves to how many of them have answered. */
  repair(): Promise<number> {
    return this.#repair.now();
  }

  /** Copies this node's records to members that stay. Resolves to whether they have confirmed everything. @see Farewell.run */
  beforeLeaving(terms: FarewellTerms): Promise<boolean> {
    return this.#queue.drained?.then(() => this.#farewell.run(terms)) ?? this.#farewell.run(terms);
  }

  /** The node is about to end: from now on it takes no write and confirms no copy, so that a last {@link beforeLeaving} covers everything. */
  seal(): void {
    this.#receiving.isSealed = true;
  }

  get isSealed(): boolean {
    return this.#receiving.isSealed;
  }

  /** There is a new connection with `peer`, whoever dialled: both may have missed something. */
  met(peer: NodeId): void {
    this.#spreading.met(peer);
    if (this.replica.isUnused || !this.#neighbourhood.others.includes(peer)) return;
    // When whoever waits for this connection has heard of it, too.
    this.#node.clock.defer(() => void this.#repair.fetchFrom(peer));
  }

  /** Somebody has come or gone, perhaps: others may hold what is here, and this node what they have. */
  membersChanged(): void {
    if (!this.replica.isUnused && this.#neighbourhood.hasChanged()) this.#repair.suspect();
  }

  /** An EVENTUAL frame from a peer. Throws `WireError` on damage. */
  onFrame(channel: Channel, body: Uint8Array): void {
    this.#exchanges.onFrame(channel, body);
    if (!this.replica.isUnused) this.#repair.start();
  }

  channelClosed(channel: Channel): void {
    this.#exchanges.channelClosed(channel);
  }

  /** Says and hears nothing more. What it holds stays with the replica. Idempotent. */
  close(): void {
    this.#inquiries.close();
    this.#farewell.close();
    this.#repair.close();
    this.#spreading.close();
    this.#exchanges.close();
    for (const quota of this.#reading) quota.end();
  }

  #living(collection: Collection, found: Map<string, LwwRecord>): ReadonlyMap<string, LwwRecord> {
    const nowMs = this.replica.clock.read(this.#node.clock.wallMs());
    for (const [key, record] of found) if (!collection.isLiving(record, nowMs)) found.delete(key);
    return found;
  }

  #pace(): Promise<void> {
    if (this.#writesInTurn++ === 0) {
      this.#node.clock.defer(() => {
        this.#writesInTurn = 0;
        this.#nextTurn = null;
      });
    }
    if (this.#writesInTurn < WRITES_IN_TURN_MAX) return DONE;
    this.#nextTurn ??= new Promise((resolve) => this.#node.clock.defer(resolve));
    return this.#nextTurn;
  }

  async #readFrom(
    peer: NodeId,
    spec: typeof ASK_READ,
    request: readonly [id: string, name: string],
    found: Map<string, LwwRecord>,
    place: Place,
  ): Promise<boolean> {
    const answer = await this.#exchanges.ask(peer, spec, request, {
      use: (records) => {
        for (const keyed of records) {
          const known = found.get(keyed.key);
          if (known === undefined || isNewer(keyed.record, known)) found.set(keyed.key, keyed.record);
          if (place.isOwn) this.replica.merge(keyed, this.#node.clock.wallMs());
          // A write that follows this read must win against what it has seen.
          else this.replica.clock.observe(keyed.record.stamp, this.#node.clock.wallMs());
        }
        return true;
      },
    });
    return answer !== null;
  }

  /** An explicit repair also surveys from an empty replica. Without the pause, two such replicas would survey each other forever. */
  #surveyBack(peer: NodeId): void {
    const { clock } = this.#node;
    for (const [other, atMs] of this.#surveyedBackAtMs)
      if (clock.nowMs() - atMs >= SURVEY_BACK_MS) this.#surveyedBackAtMs.delete(other);
    if (this.#surveyedBackAtMs.has(peer)) return;
    this.#surveyedBackAtMs.set(peer, clock.nowMs());
    clock.defer(() => void this.#repair.fetchFrom(peer));
  }

  #surveyed(from: NodeId, hasAllMs: number): Survey {
    const { clock } = this.#node;
    const { replica } = this;
    this.#past.claimed(from, hasAllMs);
    // Who asks has something, and this node, which has nothing, compares itself with nobody of its own accord.
    if (replica.isUnused) this.#surveyBack(from);
    const clockMs = replica.clock.read(clock.wallMs());
    return {
      clockMs,
      hasAllMs: this.#past.hasAllMs(clockMs),
      floorMs: replica.floorMs,
      syncedMs: replica.syncedMs,
      roots: new Map([...replica.collections].map(([id, { digests }]) => [id, digests.root])),
      latest: new Map([...replica.collections].map(([id, { latest }]) => [id, latest])),
    };
  }
}
