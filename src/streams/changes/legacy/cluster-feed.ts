/**
 * All keys of the cluster as the file that Redis loads, and then what changes, from the leaders of the shards wherever they are.
 * It serves clusters below version 3, which have no change stream.
 *
 * Each shard is told at a moment of its own, and its effects begin at just that moment. No question for keys or effects is ever
 * repeated: if one fails, nobody knows what its answer held, and the whole feed fails.
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import { groupOfShard, type NodeId, type ShardId } from "../../../foundation/base/ids.ts";
import { sleep, type Timer } from "../../../foundation/ports/clock.ts";
import {
  BARRIER_TIMEOUT_MS,
  isAboutLeader,
  LEADER_POLL_MS,
  noLeader,
} from "../../../requests/replica/read-barrier.ts";
import { Crc64 } from "../../../storage/rdb/crc64.ts";
import { RDB_EOF, RDB_HEADER } from "../../../storage/rdb/rdb-file.ts";
import { binaryFromBytes } from "../../../storage/shard-codec/binary-text.ts";
import type { Feed, FeedOptions } from "../redis-feed/feed.ts";
import { type FeedingNode, type FeedQuestion, KEEP_EVERY_MS } from "./feed-server.ts";

export type AskFeeder = (node: NodeId, question: FeedQuestion) => Promise<Uint8Array | null>;

export class ClusterFeed implements Feed {
  readonly isResumable = false;
  readonly #node: FeedingNode;
  readonly #ask: AskFeeder;
  readonly #name: string;
  readonly #wishes: FeedOptions;
  readonly #feeders = new Set<NodeId>();
  #keepTimer: Timer;
  #closed = false;

  constructor(node: FeedingNode, ask: AskFeeder, name: string, wishes: FeedOptions) {
    this.#node = node;
    this.#ask = ask;
    this.#name = name;
    this.#wishes = wishes;
    this.#keepTimer = this.#keepLater();
  }

  get isOpen(): boolean {
    return !this.#closed;
  }

  async *file(): AsyncGenerator<string, void> {
    const checksum = new Crc64();
    let text = RDB_HEADER;
    try {
      for (const shard of this.#node.shardMap().ids) {
        const feeder = await this.#begin(shard);
        for await (const bytes of this.#answers(feeder, "keys")) {
          text += binaryFromBytes(bytes);
          checksum.add(text);
          yield text;
          text = "";
        }
        // A file that lacks something must not get its end.
        if (this.#closed) return;
      }
      text += RDB_EOF;
      checksum.add(text);
      yield text + checksum.text;
    } catch (error) {
      this.#fail(error);
    }
  }

  effects(): readonly AsyncIterable<Uint8Array>[] {
    return Array.from(this.#feeders, (feeder) => this.#answers(feeder, "effects"));
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#keepTimer.cancel();
    for (const feeder of this.#feeders) this.#end(feeder);
  }

  async *#answers(feeder: NodeId, type: "keys" | "effects"): AsyncGenerator<Uint8Array, void> {
    try {
      while (!this.#closed) {
        const bytes = await this.#ask(feeder, { type, feed: this.#name });
        if (bytes === null || this.#closed) return;
        yield bytes;
      }
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Has the leader of `shard` begin, and answers who that is. */
  async #begin(shard: ShardId): Promise<NodeId> {
    const { clock } = this.#node;
    const deadlineMs = clock.nowMs() + BARRIER_TIMEOUT_MS;
    for (;;) {
      try {
        return await this.#beginAt(this.#node.leaderOf(groupOfShard(shard)), shard);
      } catch (error) {
        const isRefused = isAboutLeader(error) && !(error instanceof CremaError && error.ambiguous);
        if (!isRefused || this.#closed || clock.nowMs() >= deadlineMs) throw error;
        await sleep(clock, LEADER_POLL_MS);
      }
    }
  }

  async #beginAt(leader: NodeId | null, shard: ShardId): Promise<NodeId> {
    if (leader === null) throw noLeader(shard);
    const { content } = this.#wishes;
    const isFirst = !this.#feeders.has(leader);
    await this.#ask(leader, { type: "begin", feed: this.#name, shard, isFirst, content });
    this.#feeders.add(leader);
    if (this.#closed) this.#end(leader);
    return leader;
  }

  #keepLater(): Timer {
    return this.#node.clock.setTimer(KEEP_EVERY_MS, () => {
      this.#keepTimer = this.#keepLater();
      for (const feeder of this.#feeders)
        this.#ask(feeder, { type: "keep", feed: this.#name }).catch((error: unknown) => this.#fail(error));
    });
  }

  #end(feeder: NodeId): void {
    // One that does not hear of it ends the feed when its reader stays silent.
    this.#ask(feeder, { type: "end", feed: this.#name }).catch(() => {});
  }

  #fail(error: unknown): void {
    if (this.#closed) return;
    this.close();
    this.#wishes.onFailed(error instanceof Error ? error : new Error(String(error)));
  }
}
