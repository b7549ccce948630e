/**
 * Serves the watches of other nodes and of clients from the replicas of this node. If a link is cut off as too slow, its subscriptions end
 * instead of the link, which Raft uses too. The watcher is notified when there is room again, and resumes after its last revision.
 *
 * Watchers also receive progress notifications. Without them, the position of a quiet prefix would fall behind the history that replicas
 * keep, and the watch could not move to another replica.
 */
import type { ShardId } from "../../foundation/base/ids.ts";
import type { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import { readShardId } from "../../foundation/encoding/id-codec.ts";
import type { Clock, Timer } from "../../foundation/ports/clock.ts";
import type { Backlog, Backlogs } from "../../foundation/scheduler/backlogs.ts";
import type { Channel } from "../../network/transport/channel.ts";
import { FRAME_WATCH } from "../../network/transport/format/frame-types.ts";
import { type PushedFrame, PushQueue, SharedBody } from "../../network/transport/push-queue.ts";
import type { Replicas } from "../../requests/replica/shard-service.ts";
import type { Change, KeyNote } from "../../storage/shard/change.ts";
import { PrefixIndex } from "./prefix-index.ts";
import {
  type EndReason,
  OP_CHANGE,
  OP_ENDED,
  OP_NOTE,
  OP_PREFIX_ADDED,
  OP_PROGRESS,
  OP_STARTED,
  type SourceState,
  sourceStateOf,
  writeChange,
  writeEndReason,
  writeSourceState,
} from "./watch-frames.ts";
import { canServeWatches, mayBeOutdated } from "./watch-source.ts";

/** The memory that the subscriptions and prefixes of one link may take. Each counts as its prefix plus {@link ENTRY_BYTES}. */
export const LINK_BYTES_MAX = 64 * 1024 * 1024;
const ENTRY_BYTES = 256;
const TOO_MANY: EndReason = Object.freeze({
  code: "CREMA_BUSY",
  message: `too many watches: those of one connection may take ${LINK_BYTES_MAX} bytes on a node`,
});
/** Progress is reported this long after a change. With more links the delay is 1 ms for each, which bounds the socket writes. */
const PROGRESS_MS = 50;
/** A watcher leaves a replica that reports no progress for longer than this. */
const PROGRESS_MS_MAX = 1_000;

/** The bytes that a link may have before it. That of a member carries other traffic too. */
const WINDOW_BYTES = Object.freeze({ client: 1024 * 1024, member: 4 * 1024 * 1024 });
/** A replay shares nothing with other links, so it ends at this backlog. The watcher asks for the rest when it has read that much. */
const REPLAY_BYTES = Object.freeze({ spare: 16 * 1024 * 1024, scarce: 256 * 1024 });
/** The memory of a change without its key and value. */
const CHANGE_BYTES = 192;

/** Returns why a user may not watch a prefix, or null. */
export type WatchScreen = (prefix: string) => string | null;

interface Subscription {
  readonly link: Link;
  /** The watcher chooses the id. */
  readonly id: number;
  /** The watched prefix, or null for all prefixes of the link. */
  readonly prefix: string | null;
  readonly shard: ShardId;
  readonly wantsNotes: boolean;
  readonly wantsValues: boolean;
  isCancelled: boolean;
  /** The revision of the last change that was sent. Several prefixes of a link may match one change. */
  sentRevision: number;
}

class WatchFrame implements PushedFrame {
  readonly operation: number;
  readonly body: SharedBody | null;
  /** The subscription that the frame belongs to, or else its id. */
  readonly #to: Subscription | number;

  constructor(operation: number, to: Subscription | number, body: SharedBody | null) {
    this.operation = operation;
    this.#to = to;
    this.body = body;
  }

  get isObsolete(): boolean {
    return typeof this.#to !== "number" && this.#to.isCancelled;
  }

  write(writer: ByteWriter): void {
    writer.u8(this.operation);
    writer.varint(typeof this.#to === "number" ? this.#to : this.#to.id);
    this.body?.writeTo(writer);
  }
}

/** What the process at the other end of one channel watches. */
class Link {
  readonly channel: Channel;
  readonly subscriptions = new Map<number, Subscription>();
  /** By shard, the subscription that uses {@link prefixes}. */
  readonly shared = new Map<ShardId, Subscription>();
  readonly prefixes = new Map<number, AddedPrefix>();
  readonly prefixIndex = new PrefixIndex<AddedPrefix>();
  readonly backlog: Backlog;
  readonly queue: PushQueue<WatchFrame>;
  bytes = 0;

  constructor(channel: Channel, backlog: Backlog) {
    this.channel = channel;
    this.backlog = backlog;
    const windowBytes = channel.terms.purpose === "client" ? WINDOW_BYTES.client : WINDOW_BYTES.member;
    this.queue = new PushQueue(channel, FRAME_WATCH, windowBytes, backlog);
  }

  send(operation: number, to: Subscription | number, body: SharedBody | null): void {
    this.queue.add(new WatchFrame(operation, to, body));
  }
}

interface AddedPrefix {
  readonly link: Link;
  readonly prefix: string;
}

interface WatchedShard {
  readonly subscriptions: Set<Subscription>;
  /** The subscriptions that have a prefix of their own. */
  readonly byPrefix: PrefixIndex<Subscription>;
  /** The number of subscriptions of each link. */
  readonly links: Map<Link, number>;
  /** The revision up to which all subscriptions have been sent their changes, or 0 before the first change. */
  revision: number;
  reportedRevision: number;
}

export class ServedWatches {
  readonly #shards: Replicas;
  readonly #clock: Pick<Clock, "setTimer">;
  readonly #backlogs: Backlogs;
  readonly #links = new Map<Channel, Link>();
  readonly #byShard = new Map<ShardId, WatchedShard>();
  readonly #prefixes = new PrefixIndex<AddedPrefix>();
  #progressTimer: Timer | null = null;

  constructor(shards: Replicas, clock: Pick<Clock, "setTimer">, backlogs: Backlogs) {
    this.#backlogs = backlogs;
    this.#shards = shards;
    this.#clock = clock;
  }

  get isEmpty(): boolean {
    return this.#byShard.size === 0;
  }

  onLocalChange(shard: ShardId, change: Change): void {
    const watched = this.#byShard.get(shard);
    if (watched === undefined) return;
    let [whole, bare]: (SharedBody | undefined)[] = [];
    const send = (subscription: Subscription | undefined): void => {
      if (subscription === undefined || subscription.sentRevision === change.revision) return;
      if (subscription.wantsValues) whole ??= changeBody(change, true);
      else bare ??= changeBody(change, false);
      sendChange(subscription, change, (subscription.wantsValues ? whole : bare) as SharedBody);
    };
    if (change.type === "clear") {
      watched.subscriptions.forEach(send);
    } else {
      watched.byPrefix.forEachMatch(change.key, send);
      this.#prefixes.forEachMatch(change.key, ({ link }) => send(link.shared.get(shard)));
    }
    watched.revision = change.revision;
    this.#progressTimer ??= this.#clock.setTimer(
      Math.min(PROGRESS_MS_MAX, Math.max(PROGRESS_MS, this.#links.size)),
      () => this.#reportProgress(),
    );
  }

  onLocalNote(shard: ShardId, key: string, note: KeyNote): void {
    this.#byShard.get(shard)?.byPrefix.forEachMatch(key, (subscription) => {
      if (!subscription.wantsNotes) return;
      const body = new SharedBody(CHANGE_BYTES + key.length, (writer) => {
        writer.latin1(key);
        writer.latin1(note);
      });
      subscription.link.send(OP_NOTE, subscription, body);
    });
  }

  /** Ends the subscriptions to a replica that leaves its group or was replaced. Each first learns the revision at which to resume. */
  onReplicaChanged(shard: ShardId): void {
    const watched = this.#byShard.get(shard);
    if (watched === undefined) return;
    const last: SourceState = { revision: watched.revision, splits: [], halvings: 0, merges: [] };
    for (const subscription of watched.subscriptions) {
      if (last.revision !== 0) this.#sendStart(subscription, last);
      this.#end(subscription.link, subscription.id, "retry");
    }
  }

  /** Hands all watchers over to other nodes. */
  close(): void {
    this.#progressTimer?.cancel();
    for (const shard of this.#byShard.keys()) this.onReplicaChanged(shard);
    for (const { queue } of this.#links.values()) queue.close();
  }

  channelClosed(channel: Channel): void {
    const link = this.#links.get(channel);
    if (link === undefined) return;
    for (const id of [...link.subscriptions.keys(), ...link.prefixes.keys()]) this.cancel(channel, id);
    link.queue.close();
    this.#links.delete(channel);
  }

  channelDrained(channel: Channel): void {
    this.#links.get(channel)?.queue.drained();
  }

  /** Removes the subscription or the prefix `id`. */
  cancel(channel: Channel, id: number): void {
    const link = this.#links.get(channel);
    if (link === undefined) return;
    const subscription = link.subscriptions.get(id);
    if (subscription !== undefined) subscription.isCancelled = true;
    this.#forget(link, id);
    const added = link.prefixes.get(id);
    if (added === undefined) return;
    link.prefixes.delete(id);
    link.bytes -= bytesOf(added.prefix);
    for (const index of [link.prefixIndex, this.#prefixes]) index.delete(added.prefix, added);
  }

  /** Adds a prefix to the set of a link. Throws `WireError` on damage. */
  addPrefix(channel: Channel, id: number, reader: ByteReader, screen?: WatchScreen): void {
    const prefix = reader.latin1();
    const link = this.#admit(channel, id, prefix, screen);
    if (link === null) return;
    const added = { link, prefix };
    link.prefixes.set(id, added);
    link.bytes += bytesOf(prefix);
    for (const index of [link.prefixIndex, this.#prefixes]) index.add(prefix, added);
    link.send(OP_PREFIX_ADDED, id, null);
  }

  /** Throws `WireError` on damage. */
  subscribe(channel: Channel, id: number, reader: ByteReader, screen?: WatchScreen): void {
    const [shard, named, next] = [readShardId(reader), reader.latin1(), reader.varint()];
    const flag = (): boolean => reader.remaining > 0 && reader.bool();
    const [wantsNotes, isShared, needsCurrent, isBare] = [flag(), flag(), flag(), flag()];
    const prefix = isShared ? null : named;
    const link = this.#admit(channel, id, prefix, screen);
    if (link === null) return;
    const machine = this.#shards.machine(shard);
    if (
      machine === undefined ||
      !canServeWatches(this.#shards, shard) ||
      (needsCurrent && mayBeOutdated(this.#shards, shard)) ||
      // Rights are checked for each prefix, so a user without any learns nothing about the shard.
      (isShared && link.prefixes.size === 0)
    ) {
      this.#end(link, id, "retry");
      return;
    }
    // Invalidations and keyspace events need no values.
    const wantsValues = !wantsNotes && !isBare;
    const matches = ({ type, key }: Change): boolean =>
      type === "clear" || (prefix === null ? link.prefixIndex.matches(key) : key.startsWith(prefix));
    let leftBytes = (link.backlog.hasSpare ? REPLAY_BYTES.spare : REPLAY_BYTES.scarce) - link.backlog.bytes;
    let isPartial = false;
    const endsReplay = (change: Change): boolean => {
      if (!matches(change)) return false;
      leftBytes -= changeBytes(change, wantsValues);
      isPartial = leftBytes < 0;
      return isPartial;
    };
    const missed = next === 0 ? [] : machine.cache.changesSince(next - 1, endsReplay);
    const state = sourceStateOf(machine.cache);
    if (missed === "compacted") {
      this.#end(link, id, "compacted");
      return;
    }
    const subscription: Subscription = {
      ...{ link, id, shard, prefix, wantsNotes, wantsValues },
      isCancelled: false,
      sentRevision: 0,
    };
    this.#sendStart(subscription, next === 0 ? state : { ...state, revision: next - 1 });
    this.#keep(subscription);
    for (const change of missed)
      if (matches(change)) sendChange(subscription, change, changeBody(change, wantsValues));
    if (isPartial) this.#end(link, id, "retry");
    else if (missed.length > 0) this.#sendStart(subscription, state);
  }

  /** Notifies the watchers of `shard` that it may have split or merged. */
  onLayout(shard: ShardId, state: SourceState): void {
    for (const subscription of this.#byShard.get(shard)?.subscriptions ?? [])
      this.#sendStart(subscription, state);
  }

  /** Checks the rights and the limit for a new subscription or prefix. Returns null if it has sent a refusal. */
  #admit(channel: Channel, id: number, prefix: string | null, screen?: WatchScreen): Link | null {
    // An earlier entry with the same id would stay in the index, beyond the limit and the life of its channel.
    this.cancel(channel, id);
    const link: Link =
      this.#links.get(channel) ??
      new Link(
        channel,
        this.#backlogs.open(() => this.#cutOff(link)),
      );
    this.#links.set(channel, link);
    const denial = prefix === null ? null : (screen?.(prefix) ?? null);
    if (denial !== null) this.#end(link, id, { code: "CREMA_NOT_ALLOWED", message: denial });
    // A shared subscription is always admitted. There is only one for each shard, and many watches depend on it.
    else if (prefix !== null && link.bytes + bytesOf(prefix) > LINK_BYTES_MAX) this.#end(link, id, TOO_MANY);
    else return link;
    return null;
  }

  #reportProgress(): void {
    this.#progressTimer = null;
    const reports = new Map<Link, number[]>();
    for (const [shard, watched] of this.#byShard) {
      if (watched.revision === watched.reportedRevision) continue;
      watched.reportedRevision = watched.revision;
      for (const link of watched.links.keys()) {
        if (!reports.has(link)) reports.set(link, []);
        reports.get(link)?.push(shard, watched.revision);
      }
    }
    for (const [link, numbers] of reports) {
      const body = new SharedBody(ENTRY_BYTES + 16 * numbers.length, (writer) => {
        for (const number of numbers) writer.varint(number);
      });
      link.send(OP_PROGRESS, 0, body);
    }
  }

  #sendStart(subscription: Subscription, state: SourceState): void {
    const body = new SharedBody(ENTRY_BYTES, (writer) => writeSourceState(writer, state));
    subscription.link.send(OP_STARTED, subscription, body);
  }

  /** Ends a subscription, or refuses a request. */
  #end(link: Link, id: number, reason: EndReason): void {
    this.#forget(link, id);
    link.send(OP_ENDED, id, new SharedBody(ENTRY_BYTES, (writer) => writeEndReason(writer, reason)));
  }

  /** Drops the waiting changes of `link`, and the revisions that follow them, with which its watchers would skip those changes. */
  #cutOff(link: Link): void {
    link.queue.cutOff(({ operation }) => operation !== OP_ENDED && operation !== OP_PREFIX_ADDED);
    for (const id of link.subscriptions.keys()) this.#end(link, id, "retry");
  }

  #keep(subscription: Subscription): void {
    const { link, id, shard, prefix } = subscription;
    const replaced = prefix === null ? link.shared.get(shard) : undefined;
    if (replaced !== undefined) this.#end(link, replaced.id, "retry");
    const watched: WatchedShard = this.#byShard.get(shard) ?? {
      subscriptions: new Set(),
      byPrefix: new PrefixIndex(),
      links: new Map(),
      revision: 0,
      reportedRevision: 0,
    };
    this.#byShard.set(shard, watched);
    watched.subscriptions.add(subscription);
    watched.links.set(link, (watched.links.get(link) ?? 0) + 1);
    link.subscriptions.set(id, subscription);
    link.bytes += bytesOf(prefix);
    if (prefix === null) link.shared.set(shard, subscription);
    else watched.byPrefix.add(prefix, subscription);
  }

  #forget(link: Link, id: number): void {
    const subscription = link.subscriptions.get(id);
    const watched = subscription && this.#byShard.get(subscription.shard);
    if (subscription === undefined || watched === undefined) return;
    const { shard, prefix } = subscription;
    link.subscriptions.delete(id);
    link.bytes -= bytesOf(prefix);
    if (prefix === null) link.shared.delete(shard);
    else watched.byPrefix.delete(prefix, subscription);
    const left = (watched.links.get(link) ?? 0) - 1;
    if (left > 0) watched.links.set(link, left);
    else watched.links.delete(link);
    watched.subscriptions.delete(subscription);
    if (watched.subscriptions.size === 0) this.#byShard.delete(shard);
  }
}

function bytesOf(prefix: string | null): number {
  return prefix === null ? 0 : ENTRY_BYTES + prefix.length;
}

function changeBytes({ key, value }: Change, withValue: boolean): number {
  return CHANGE_BYTES + key.length + (withValue ? (value?.length ?? 0) : 0);
}

function changeBody(change: Change, withValue: boolean): SharedBody {
  const sent = withValue ? change : { ...change, value: null };
  return new SharedBody(changeBytes(change, withValue), (writer) => writeChange(writer, sent));
}

function sendChange(subscription: Subscription, { revision }: Change, body: SharedBody): void {
  subscription.link.send(OP_CHANGE, subscription, body);
  subscription.sentRevision = revision;
}
