/** Counts the requests of one connection as their replies are written: for INFO, the metrics and the slow log. */
import { countsTextOf } from "../../execution/commands/replies/script-reply.ts";
import { ByteRequest } from "./byte-path/byte-request.ts";
import type { ByteTransaction } from "./byte-path/byte-transaction.ts";
import type { Client } from "./client.ts";
import type { CommandEntry } from "./command-table.ts";
import { lateMs, recordLateCommand } from "./late-commands.ts";
import type { Request } from "./request.ts";
import { countCommands } from "./scripts/script-orders.ts";
import { PROTOCOL_ERROR } from "./stand-in-commands.ts";
import { queuedForm } from "./transactions/transaction.ts";

export class ReplyCounts {
  readonly #client: Client;
  /** The plain replies that are not counted yet. They are all to one command, and their requests arrived together. */
  #uncounted = 0;
  #entry: CommandEntry | null = null;
  #startedMs = 0;
  /** The time of the first plain reply since {@link flush}, which the later ones share; -1 if there is none. */
  #nowMs = -1;

  constructor(client: Client) {
    this.#client = client;
  }

  add(request: Request): void {
    if (request instanceof ByteRequest) {
      if (request.transaction !== null) this.#countMulti(request.transaction, request.startedMs);
      if (request.state === "plain") {
        this.#addByteRequest(request);
        return;
      }
    }
    const { entry, startedMs, waitedMs, isFailure } = request;
    if (entry === PROTOCOL_ERROR || request.form === queuedForm) return;
    const { services, rate } = this.#client;
    const nowMs = services.clock.nowMs();
    const tookMs = nowMs - startedMs - waitedMs;
    services.stats.record(request, tookMs);
    rate.add(1, nowMs);
    this.#client.traffic.requests++;
    if (entry.usesData) {
      const counts = services.meter.counts.redis;
      if (isFailure) counts.failures++;
      // A request that was rejected for its arguments or its user's rights is neither a read nor a write.
      if (isFailure || !request.isRejected) counts.record(request.countsAsWrite, tookMs);
    }
    if (entry.index >= 0) services.times.record(entry.spec, request.args, tookMs);
    if (tookMs >= lateMs(services)) recordLateCommand(this.#client, request, startedMs + waitedMs, nowMs);
  }

  /** Adds a successful command of the byte path that arrived at `startedMs`. It is counted by the next {@link flush} at the latest. */
  addPlain(entry: CommandEntry, startedMs: number): void {
    if (entry !== this.#entry || startedMs !== this.#startedMs) {
      this.#count();
      this.#entry = entry;
      this.#startedMs = startedMs;
    }
    if (this.#nowMs < startedMs) this.#nowMs = this.#client.services.clock.nowMs();
    this.#uncounted++;
  }

  flush(): void {
    this.#count();
    this.#nowMs = -1;
  }

  #addByteRequest(request: ByteRequest): void {
    const { entry, startedMs, answeredMs, transaction } = request;
    const { services } = this.#client;
    this.addPlain(entry, startedMs);
    const tookMs = this.#nowMs - startedMs;
    if (tookMs >= lateMs(services)) {
      const command = { entry, answeredMs, sent: request.received, sentLengths: request.sentLengths };
      recordLateCommand(this.#client, command, startedMs, this.#nowMs);
    }
    if (entry.name === "evalsha") countCommands(this.#client, countsTextOf(request.value));
    if (transaction !== null)
      for (const step of transaction.steps) services.stats.recordBytePath(step.entry, tookMs, 1);
  }

  #countMulti({ multi }: ByteTransaction, startedMs: number): void {
    const { stats, times } = this.#client.services;
    stats.recordBytePath(multi, 0, 1);
    times.recordMany(multi.name, 0, 1);
    this.#client.rate.add(1, startedMs);
    this.#client.traffic.requests++;
  }

  #count(): void {
    const entry = this.#entry;
    if (this.#uncounted === 0 || entry === null) return;
    const { stats, times, meter } = this.#client.services;
    const tookMs = this.#nowMs - this.#startedMs;
    stats.recordBytePath(entry, tookMs, this.#uncounted);
    meter.counts.redis.record(entry.writes || entry.name === "exec", tookMs, this.#uncounted);
    this.#client.rate.add(this.#uncounted, this.#nowMs);
    this.#client.traffic.requests += this.#uncounted;
    times.recordMany(entry.name, tookMs, this.#uncounted);
    this.#uncounted = 0;
  }
}
