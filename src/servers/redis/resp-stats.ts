/**
 * What the RESP door counts. Plain numbers, added to on the hot path; INFO and the Prometheus page read them.
 */

import type { CommandFamily } from "../../execution/commands/command-facts.ts";
import type { CommandCount } from "../../execution/commands/replies/script-reply.ts";
import { assert } from "../../foundation/base/assert.ts";
import { LatencyBuckets } from "../../requests/traffic/latency-buckets.ts";
import type { DenialReason } from "./access-log.ts";
import type { CommandEntry } from "./command-table.ts";

export const FAMILIES: readonly CommandFamily[] = Object.freeze([
  "read",
  "write",
  "keyspace",
  "connection",
  "server",
]);
export const OUTCOMES: readonly Outcome[] = Object.freeze(["ok", "refused", "failed"]);

/** Words with which errors begin that are told apart; a script can invent any number of them. */
const ERROR_WORDS_MAX = 128;

/** How a request ended: answered, refused for what it asked, or failed for no fault of its own. */
export type Outcome = "ok" | "refused" | "failed";

interface RecordedRequest {
  readonly entry: CommandEntry;
  readonly outcome: Outcome;
  readonly isRejected: boolean;
}

/** Counters of one command. */
export interface CommandCounts {
  readonly name: string;
  calls: number;
  totalMs: number;
  refused: number;
  failed: number;
  /** Of those refused: before anything was looked at. */
  rejected: number;
}

/** The door's counters. They only grow, but for {@link RespStats.connectionsOpen} and {@link RespStats.reset}. */
export class RespStats {
  connectionsAccepted = 0;
  connectionsRejected = 0;
  connectionsOpen = 0;
  /** Connections closed for what they sent. */
  protocolErrors = 0;
  /** Connections closed because they did not read their answers. */
  slowReaders = 0;
  unknownCommands = 0;
  /** Requests that their users may not make, and wrong passwords. */
  denied: Record<DenialReason, number> = { auth: 0, channel: 0, command: 0, key: 0 };
  bytesRead = 0;
  bytesWritten = 0;
  socketReads = 0;
  socketWrites = 0;
  /** Requests that were answered without leaving the byte path. */
  bytePathRequests = 0;
  errorsTold = 0;
  /** Errors that clients were told, by their first word. */
  readonly errorWords = new Map<string, number>();
  /** By {@link CommandEntry.index}. */
  readonly commands: readonly CommandCounts[];
  readonly #latencies = new Map<CommandFamily, Readonly<Record<Outcome, LatencyBuckets>>>();

  constructor(commands: readonly { readonly name: string }[]) {
    this.commands = commands.map(({ name }) => ({
      name,
      calls: 0,
      totalMs: 0,
      refused: 0,
      failed: 0,
      rejected: 0,
    }));
    for (const family of FAMILIES) {
      this.#latencies.set(family, {
        ok: new LatencyBuckets(),
        refused: new LatencyBuckets(),
        failed: new LatencyBuckets(),
      });
    }
  }

  /** Counts one answered request. */
  record({ entry, outcome, isRejected }: RecordedRequest, ms: number): void {
    this.latency(entry.spec.family, outcome).observe(ms);
    const counts = this.commands[entry.index];
    if (counts === undefined) {
      this.unknownCommands++;
      return;
    }
    counts.calls++;
    counts.totalMs += ms;
    if (isRejected) counts.rejected++;
    if (outcome === "refused") counts.refused++;
    else if (outcome === "failed") counts.failed++;
  }

  /** Counts `count` successful requests of one command that took `ms` each on the byte path. */
  recordBytePath(entry: CommandEntry, ms: number, count: number): void {
    this.latency(entry.spec.family, "ok").observe(ms, count);
    const counts = this.commands[entry.index] as CommandCounts;
    counts.calls += count;
    counts.totalMs += ms * count;
    this.bytePathRequests += count;
  }

  /** Counts what a script has done with one command: its time is that of the script. */
  recordScripted({ index }: CommandEntry, { ok, rejected, failed }: CommandCount): void {
    const counts = this.commands[index];
    if (counts === undefined) return;
    counts.calls += ok + rejected + failed;
    counts.refused += rejected + failed;
    counts.rejected += rejected;
  }

  /** Counts an error that a client or its script is told. */
  recordError(text: string): void {
    this.errorsTold++;
    const end = text.indexOf(" ");
    const word = end < 0 ? text : text.slice(0, end);
    const count = this.errorWords.get(word);
    if (count !== undefined || this.errorWords.size < ERROR_WORDS_MAX)
      this.errorWords.set(word, (count ?? 0) + 1);
  }

  latency(family: CommandFamily, outcome: Outcome): LatencyBuckets {
    const byOutcome = this.#latencies.get(family);
    assert(byOutcome !== undefined, "every family has its histograms", { family });
    return byOutcome[outcome];
  }

  /** All requests answered. */
  get requests(): number {
    let sum = this.unknownCommands;
    for (const { calls } of this.commands) sum += calls;
    return sum;
  }

  /** CONFIG RESETSTAT: everything but the connections that are open. */
  reset(): void {
    this.connectionsAccepted = 0;
    this.connectionsRejected = 0;
    this.protocolErrors = 0;
    this.slowReaders = 0;
    this.unknownCommands = 0;
    this.errorWords.clear();
    this.errorsTold = 0;
    this.denied = { auth: 0, channel: 0, command: 0, key: 0 };
    this.bytesRead = 0;
    this.bytesWritten = 0;
    this.socketReads = 0;
    this.socketWrites = 0;
    this.bytePathRequests = 0;
    for (const counts of this.commands)
      Object.assign(counts, { calls: 0, totalMs: 0, refused: 0, failed: 0, rejected: 0 });
    for (const family of FAMILIES) for (const outcome of OUTCOMES) this.latency(family, outcome).reset();
  }
}
