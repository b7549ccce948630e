/** Reads the snapshots of shards into the merger, a few at a time, and only as fast as the consumer takes them. */
import { isBytes } from "../../../foundation/base/arguments.ts";
import { RETRY_MS } from "../../../foundation/base/backoff.ts";
import type { NodeId, ShardId } from "../../../foundation/base/ids.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";
import { FRAME_KINDS, FrameSplitter } from "../format/change-frame.ts";
import { type Mark, readEntryFrame } from "../format/entry-frame.ts";
import type { Merger } from "./merger.ts";
import { type Barrier, readResponses } from "./protocol.ts";
import type { GapReason } from "./stream-batch.ts";
import { FAILED, type StreamSession } from "./stream-session.ts";

const CONCURRENT_LOADS_MAX = 3;
const QUEUE_BYTES_MAX = 2 * 1024 * 1024;

export interface LoaderDeps {
  readonly session: StreamSession;
  readonly merger: Merger;
  readonly prefixes: readonly string[] | null;
  readonly slowsWriters: boolean;
  readonly pacesWriters: boolean;
  /** Called when a snapshot begins, before its notices are queued. */
  onBegun(shard: ShardId, reason: GapReason, barrier: Barrier): void;
  onRecords(): void;
  /** Called when the whole snapshot is queued. The shard's entries continue after `mark`. */
  onLoaded(shard: ShardId, mark: Mark): void;
}

interface Load {
  readonly shard: ShardId;
  readonly reason: GapReason;
}

export class ShardLoader {
  readonly #deps: LoaderDeps;
  /** The loads that are waiting or running. */
  readonly #loads = new Map<ShardId, Load>();
  readonly #waiting = new Set<Load>();
  #running = 0;
  #paused: (() => void)[] = [];

  constructor(deps: LoaderDeps) {
    this.#deps = deps;
  }

  load(shard: ShardId, reason: GapReason): void {
    const load = { shard, reason };
    this.#loads.set(shard, load);
    this.#waiting.add(load);
    if (this.#running < CONCURRENT_LOADS_MAX) this.#deps.session.run(this.#work());
  }

  /** Cancels the load of `shard`, so that no more of its snapshot is queued. */
  cancel(shard: ShardId): void {
    if (this.#loads.delete(shard)) this.resume();
  }

  /** Wakes paused loads. Call it when queues may have space again, or the stream has ended. */
  resume(): void {
    for (const resume of this.#paused.splice(0)) resume();
  }

  async #work(): Promise<void> {
    const { session } = this.#deps;
    this.#running++;
    for (const load of this.#waiting) {
      if (session.isClosed) break;
      this.#waiting.delete(load);
      if (!this.#isWanted(load) || (await this.#transfer(load))) continue;
      await session.sleep(RETRY_MS.request);
      // Retry after the other shards, which may have a leader.
      this.#waiting.add(load);
    }
    this.#running--;
  }

  #isWanted(load: Load): boolean {
    return this.#loads.get(load.shard) === load && !this.#deps.session.isClosed;
  }

  /** Reads one snapshot from the shard's leader. Returns false if the transfer has to start again. */
  async #transfer(load: Load): Promise<boolean> {
    const { shard, reason } = load;
    const { session, merger, prefixes, slowsWriters, onBegun, onLoaded } = this.#deps;
    const node = session.routes.leaderOf(shard);
    if (node === null) return false;
    const result = await session.ask(node, {
      type: "begin-snapshot",
      shard,
      prefixes,
      slowsWriters,
      ...(this.#deps.pacesWriters && reason === "start" ? { pacesWriters: true } : {}),
    });
    const [begun] = result === FAILED ? [] : readResponses(result);
    if (begun?.status !== "mark") {
      session.routes.refused(shard, node, begun?.status === "elsewhere" ? begun.leader : null);
      return false;
    }
    if (!this.#isWanted(load)) return false;
    onBegun(shard, reason, begun);
    merger.addNotice(shard, {
      event: { type: "snapshot-begin", shard, reason, timeMs: begun.timeMs },
      bytes: 0,
      mark: null,
    });
    if (!(await this.#readRecords(load, node)) || !this.#isWanted(load)) return false;
    this.#loads.delete(shard);
    const mark = { sequence: begun.sequence, check: begun.check };
    merger.addNotice(shard, { event: { type: "snapshot-end", shard }, bytes: 0, mark });
    onLoaded(shard, mark);
    return true;
  }

  /** Queues a snapshot's records; returns false on failure. A request is never retried, because the node may have sent its response. */
  async #readRecords(load: Load, node: NodeId): Promise<boolean> {
    const { shard } = load;
    const { session, merger, onRecords } = this.#deps;
    const frames = new FrameSplitter();
    for (;;) {
      onRecords();
      while (this.#isWanted(load) && !merger.wants(shard, QUEUE_BYTES_MAX))
        await new Promise<void>((resolve) => this.#paused.push(resolve));
      if (!this.#isWanted(load)) return false;
      const bytes = await session.ask(node, { type: "snapshot", shard });
      if (bytes === FAILED || !this.#isWanted(load)) return false;
      if (bytes === null && frames.pendingBytes === 0) return true;
      if (!isBytes(bytes)) throw new WireError(`the snapshot of shard ${shard} is truncated`, 0);
      for (const frame of frames.push(bytes))
        for (const { records } of readEntryFrame(frame, FRAME_KINDS.snapshot).groups)
          merger.addNotice(shard, {
            event: { type: "snapshot", shard, records },
            bytes: frame.length,
            mark: null,
          });
    }
  }
}
