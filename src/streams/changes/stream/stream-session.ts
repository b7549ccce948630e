/** The state that the components of one consumer share: its name, its routes, and whether it is closed. */
import { type NodeId, shardId } from "../../../foundation/base/ids.ts";
import type { Timer } from "../../../foundation/ports/clock.ts";
import { ReplicaRoutes } from "../../../requests/cursor/replica-routes.ts";
import { type ChangeSource, isTransient } from "./change-source.ts";
import type { RequestBody } from "./protocol.ts";

/** The timeout of a request. It is longer than a node waits for a barrier. */
const REQUEST_TIMEOUT_MS = 8_000;
/** A request that is pending for longer than its timeout is being transferred. The node then gets a sign of life at this interval. */
const KEEP_ALIVE_MS = REQUEST_TIMEOUT_MS + 1_000;

/** The result of a request that failed and may be repeated. */
export const FAILED = Symbol("failed");

export class StreamSession {
  readonly source: ChangeSource;
  readonly routes: ReplicaRoutes;
  /** The fewest shards that the cluster had had when the consumer began. */
  readonly founding: number;
  /** Why the latest failed request failed. */
  lastFailure: Error | null = null;
  /** When a response last left an entry incomplete, or was still being transferred after its timeout. */
  largeFrameAtMs = Number.NEGATIVE_INFINITY;
  isClosed = false;
  readonly #name: string;
  readonly #onFatal: (error: Error) => void;
  readonly #asked = new Set<NodeId>();
  readonly #sleepers = new Map<Timer, () => void>();

  constructor(source: ChangeSource, name: string, founding: number, onFatal: (error: Error) => void) {
    this.founding = founding;
    this.source = source;
    this.routes = new ReplicaRoutes({
      clock: source.clock,
      leaderOf: (shard) => source.leaderOf(shard),
      // A child that the cluster map does not have yet is on the nodes of its parent.
      replicas: (shard) => source.replicas(shardId(shard % (source.cluster()?.shardCount ?? 1))),
    });
    this.#name = name;
    this.#onFatal = onFatal;
  }

  /** The node's response, or {@link FAILED}, also after {@link close}. Rejects if repeating cannot help. */
  async ask(node: NodeId, body: RequestBody): Promise<unknown> {
    if (this.isClosed) return FAILED;
    this.#asked.add(node);
    const keepAlive = body.type === "wake" ? null : this.#keepAlive(node);
    try {
      const response = await this.source.ask(node, { ...body, consumer: this.#name }, REQUEST_TIMEOUT_MS);
      return this.isClosed ? FAILED : response;
    } catch (error) {
      if (!isTransient(error)) throw error;
      this.lastFailure = error as Error;
      return FAILED;
    } finally {
      keepAlive?.cancel();
    }
  }

  /** Keeps `node` from forgetting a consumer that sends no requests because a response is slow to arrive. */
  #keepAlive(node: NodeId): Timer {
    const { clock } = this.source;
    const signal = (): void => {
      this.largeFrameAtMs = clock.nowMs();
      this.run(this.ask(node, { type: "wake" }));
      timer = clock.setTimer(KEEP_ALIVE_MS, signal);
    };
    let timer = clock.setTimer(KEEP_ALIVE_MS, signal);
    return { cancel: () => timer.cancel() };
  }

  /** Ends the stream if `task` fails. */
  run(task: Promise<unknown>): void {
    task.catch((error: unknown) => this.#onFatal(error instanceof Error ? error : new Error(String(error))));
  }

  /** Resolves after `delayMs`, or early on {@link close}. */
  sleep(delayMs: number): Promise<void> {
    if (this.isClosed) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = this.source.clock.setTimer(delayMs, () => {
        this.#sleepers.delete(timer);
        resolve();
      });
      this.#sleepers.set(timer, resolve);
    });
  }

  close(): void {
    if (this.isClosed) return;
    // A node that misses this forgets the consumer when it stays silent.
    for (const node of this.#asked) this.run(this.ask(node, { type: "close" }));
    this.isClosed = true;
    for (const [timer, resolve] of this.#sleepers) {
      timer.cancel();
      resolve();
    }
    this.#sleepers.clear();
  }
}
