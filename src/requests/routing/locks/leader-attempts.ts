/**
 * Requests that go straight to the known leader of a shard, past the unanswered requests in its lane. Each has one attempt and no session,
 * so only requests that may be lost or repeated take this way. The lanes keep the knowledge of leaders current.
 */
import { type AbortSignalLike, addAbortListener } from "../../../foundation/base/abort-signal.ts";
import { groupOfShard, type ShardId } from "../../../foundation/base/ids.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import type { Query } from "../../../storage/shard/query.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { ReplySink } from "../../../storage/shard/shard-api.ts";
import type { RequestEncoder } from "../forwarding.ts";
import type { LaneDeps } from "../lane-deps.ts";
import { PendingRequest } from "../pending-request.ts";

/** A leader responds to a long poll within 1.1 s. */
const TIMEOUT_MS = 1_500;
const NO_SINK: ReplySink = Object.freeze({ reply: () => {}, fail: () => {} });
const ENCODER: RequestEncoder = { encode: (request, to) => request.encode(to, 0) };

type AttemptDeps = Pick<LaneDeps, "self" | "shards" | "leaders" | "forwarding" | "channel">;

export class LeaderAttempts {
  readonly #node: AttemptDeps;
  readonly #clock: Clock;
  /** The functions that give up the open attempts. */
  readonly #open = new Set<() => void>();
  #isClosed = false;

  constructor(node: AttemptDeps, clock: Clock) {
    this.#node = node;
    this.#clock = clock;
  }

  /** Resolves with the reply, or with undefined if the attempt fails. Exactly one of `command` and `query` is set. */
  send(
    shard: ShardId,
    command: LogOp | null,
    query: Query | null,
    signal?: AbortSignalLike,
  ): Promise<Reply | undefined> {
    if (this.#isClosed || signal?.aborted) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      const end = (reply: Reply | undefined): void => {
        timer.cancel();
        forgetSignal();
        this.#open.delete(giveUp);
        resolve(reply);
      };
      const giveUp = (): void => end(undefined);
      const timer = this.#clock.setTimer(TIMEOUT_MS, giveUp);
      const forgetSignal = addAbortListener(signal, giveUp);
      this.#open.add(giveUp);
      const owner = { onReply: (_: PendingRequest, reply: Reply) => end(reply), onAttemptFailed: giveUp };
      const kind = command === null ? "read" : "write";
      if (!this.#start(new PendingRequest(owner, kind, shard, command, query, Infinity, NO_SINK))) giveUp();
    });
  }

  close(): void {
    this.#isClosed = true;
    for (const giveUp of this.#open) giveUp();
  }

  #start(request: PendingRequest): boolean {
    const { self, shards, leaders, forwarding } = this.#node;
    const { shard, query } = request;
    if (shards.group(shard)?.isLeader === true) {
      request.beginAttempt(0);
      if (query !== null) shards.read(shard, query, request);
      else {
        const writer = new ByteWriter();
        ENCODER.encode(request, writer);
        shards.propose(shard, writer.view(), request);
      }
      return true;
    }
    const { leader } = leaders.get(groupOfShard(shard));
    const channel = leader === null || leader === self ? null : this.#node.channel(leader);
    if (channel === null || !forwarding.send(channel, request, ENCODER)) return false;
    request.beginAttempt(0);
    return true;
  }
}
