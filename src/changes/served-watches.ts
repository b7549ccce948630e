/**
 * What other nodes watch on the replicas of this one. A link that cannot take a change loses the watch, not the link, which Raft uses, too:
 * the watcher is told so when there is room again, and goes on after what it has seen.
 */
import { SINCE } from "../base/cluster-version.ts";
import type { ShardId } from "../base/ids.ts";
import type { Replicas } from "../replica/shard-service.ts";
import type { Change, KeyNote } from "../shard/change.ts";
import type { Channel } from "../transport/channel.ts";
import type { ByteReader } from "../wire/byte-reader.ts";
import { FRAME_WATCH } from "../wire/frame-types.ts";
import { readShardId } from "../wire/id-codec.ts";
import { PrefixIndex } from "./prefix-index.ts";
import {
  OP_CHANGE,
  OP_ENDED,
  OP_NOTE,
  OP_STARTED,
  type SourceState,
  sourceStateOf,
  writeChange,
  writeSourceState,
} from "./watch-frames.ts";

/** Watches served to other nodes over one link. */
const SERVED_PER_CHANNEL_MAX = 10_000;

/** Returns why a user may not watch a prefix, or null. */
export type WatchScreen = (prefix: string) => string | null;

interface Served {
  readonly channel: Channel;
  /** The watcher's number for it. */
  readonly id: number;
  readonly prefix: string;
  readonly shard: ShardId;
  /** It also hears what is no change. */
  readonly hearsNotes: boolean;
}

export class ServedWatches {
  readonly #shards: Replicas;
  readonly #byChannel = new Map<Channel, Map<number, Served>>();
  readonly #byShard = new Map<ShardId, PrefixIndex<Served>>();
  /** Watches that have ended without their watcher being told: its link was full. */
  readonly #untold = new Map<Channel, Set<number>>();

  constructor(shards: Replicas) {
    this.#shards = shards;
  }

  get isEmpty(): boolean {
    return this.#byShard.size === 0;
  }

  onLocalChange(shard: ShardId, change: Change): void {
    const index = this.#byShard.get(shard);
    if (index === undefined) return;
    const send = (served: Served): void => void this.#send(served, change);
    if (change.type === "clear") index.forEach(send);
    else index.forEachMatch(change.key, send);
  }

  onLocalNote(shard: ShardId, key: string, note: KeyNote): void {
    this.#byShard.get(shard)?.forEachMatch(key, ({ channel, id, hearsNotes }) => {
      // What a full link cannot take is lost: notes come at most once.
      const writer = hearsNotes ? channel.beginFrame(FRAME_WATCH) : null;
      if (writer === null) return;
      writer.u8(OP_NOTE);
      writer.varint(id);
      writer.latin1(key);
      writer.latin1(note);
      channel.endFrame();
    });
  }

  /** This node's replica of `shard` went away or was replaced by a snapshot: the watchers go on elsewhere, or ask again. */
  onReplicaChanged(shard: ShardId): void {
    this.#byShard.get(shard)?.forEach(({ channel, id }) => void this.#end(channel, id, false));
  }

  channelClosed(channel: Channel): void {
    for (const served of [...(this.#byChannel.get(channel)?.values() ?? [])]) this.#forget(served);
    this.#untold.delete(channel);
  }

  channelDrained(channel: Channel): void {
    const untold = this.#untold.get(channel);
    if (untold === undefined) return;
    this.#untold.delete(channel);
    for (const id of untold) this.#end(channel, id, false);
  }

  cancel(channel: Channel, id: number): void {
    const served = this.#byChannel.get(channel)?.get(id);
    if (served !== undefined) this.#forget(served);
    this.#untold.get(channel)?.delete(id);
  }

  /** Throws `WireError` on damage. */
  subscribe(channel: Channel, id: number, reader: ByteReader, screen?: WatchScreen): void {
    const [shard, prefix, next] = [readShardId(reader), reader.latin1(), reader.varint()];
    const served: Served = { channel, id, shard, prefix, hearsNotes: reader.remaining > 0 && reader.bool() };
    const denial = screen?.(prefix) ?? null;
    if (denial !== null) {
      this.#end(channel, id, true, denial);
      return;
    }
    // A watch with the same number would stay in the index, beyond the limit and the life of its channel.
    this.cancel(channel, id);
    const machine = this.#shards.machine(served.shard);
    const count = this.#byChannel.get(channel)?.size ?? 0;
    if (
      machine === undefined ||
      !this.#shards.canReadLocally(served.shard) ||
      count >= SERVED_PER_CHANNEL_MAX
    ) {
      this.#end(channel, id, false);
      return;
    }
    const missed = next === 0 ? [] : machine.cache.changesSince(next - 1);
    const state = sourceStateOf(machine.cache);
    const isAhead = ({ revision }: { readonly revision: number }): boolean =>
      next !== 0 && revision >= next - 1;
    const missesSplit = state.splits.some(isAhead) && channel.terms.protocol < SINCE.shardSplits;
    const missesMerge =
      (state.merges.some(isAhead) || machine.cache.merger.state.isRetired) &&
      channel.terms.protocol < SINCE.shardMerges;
    if (missed === "compacted" || missesSplit || missesMerge) {
      this.#end(channel, id, true);
      return;
    }
    if (!this.#sendStart(served, next === 0 ? state : { ...state, revision: next - 1 })) return;
    this.#keep(served);
    for (const change of missed) {
      if (change.type !== "clear" && !change.key.startsWith(served.prefix)) continue;
      if (!this.#send(served, change)) return;
    }
    if (missed.length > 0 && machine.cache.layoutVersion !== 0) this.#sendStart(served, state);
  }

  /** The replica of `shard` here may have split or merged. */
  onLayout(shard: ShardId, state: SourceState): void {
    const needed = state.halvings > 0 ? SINCE.shardMerges : SINCE.shardSplits;
    this.#byShard.get(shard)?.forEach((served) => {
      if (served.channel.terms.protocol >= needed) this.#sendStart(served, state);
      else this.#end(served.channel, served.id, true);
    });
  }

  /** Whether it went; if not, the watch has ended. */
  #sendStart({ channel, id }: Served, state: SourceState): boolean {
    const writer = channel.beginFrame(FRAME_WATCH);
    if (writer === null) {
      this.#end(channel, id, false);
      return false;
    }
    writer.u8(OP_STARTED);
    writer.varint(id);
    writeSourceState(writer, state, channel.terms.protocol);
    channel.endFrame();
    return true;
  }

  /** Whether it went; if not, the watch has ended. */
  #send({ channel, id, hearsNotes }: Served, change: Change): boolean {
    const writer = channel.beginFrame(FRAME_WATCH);
    if (writer === null) {
      this.#end(channel, id, false);
      return false;
    }
    writer.u8(OP_CHANGE);
    writer.varint(id);
    // Invalidations and keyspace events need no values, and a paged one would have to be copied.
    writeChange(writer, hearsNotes && typeof change.value === "object" ? { ...change, value: null } : change);
    channel.endFrame();
    return true;
  }

  /** Ends a watch and tells its watcher; `compacted`: what it asked for is gone for good. */
  #end(channel: Channel, id: number, compacted: boolean, denial?: string): void {
    const served = this.#byChannel.get(channel)?.get(id);
    if (served !== undefined) this.#forget(served);
    const writer = channel.beginFrame(FRAME_WATCH);
    if (writer === null) {
      if (!channel.isOpen) return;
      const untold = this.#untold.get(channel);
      if (untold === undefined) this.#untold.set(channel, new Set([id]));
      else if (untold.size < SERVED_PER_CHANNEL_MAX || channel.terms.login === undefined) untold.add(id);
      else channel.destroy(new Error("the client does not read the responses to its watches"));
      return;
    }
    writer.u8(OP_ENDED);
    writer.varint(id);
    writer.bool(compacted);
    if (denial !== undefined) writer.utf8(denial);
    channel.endFrame();
  }

  #keep(served: Served): void {
    const { channel, id, shard, prefix } = served;
    const watches = this.#byChannel.get(channel);
    if (watches === undefined) this.#byChannel.set(channel, new Map([[id, served]]));
    else watches.set(id, served);
    let index = this.#byShard.get(shard);
    if (index === undefined) {
      index = new PrefixIndex();
      this.#byShard.set(shard, index);
    }
    index.add(prefix, served);
  }

  #forget(served: Served): void {
    const watches = this.#byChannel.get(served.channel);
    watches?.delete(served.id);
    if (watches?.size === 0) this.#byChannel.delete(served.channel);
    const index = this.#byShard.get(served.shard);
    index?.delete(served.prefix, served);
    if (index?.isEmpty === true) this.#byShard.delete(served.shard);
  }
}
