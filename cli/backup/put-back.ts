/**
 * From a file into a cluster: block by block through the door that all writes take, a few at a time.
 *
 * Nothing is assumed about the cluster's shards: the node that takes a block puts each key where it belongs now. A
 * block may be sent twice, so a failure of the moment is met by sending it again.
 */

import { placementRulesIn } from "../../src/streams/backup/history/placement-block.ts";
import { hasEvicted } from "../../src/streams/backup/restore/restore-api.ts";
import { AnswerRefused, NodeUnreachable } from "../operator/answer-refused.ts";
import type { ClusterHttp, PutBackAnswer } from "../operator/cluster-http.ts";
import { readBackupFile } from "./backup-file.ts";
import type { BackupKeys } from "./key-file.ts";
import { retried } from "./retries.ts";

/** Blocks under way. Measured: one alone is slower by a third, eight are no faster; each is held in the node's memory. */
const BLOCKS_IN_FLIGHT = 4;
export interface RestoreOptions {
  readonly clusterId: string;
  readonly existing: "skip" | "overwrite";
  /** Times to live go on from where they were, as if no time had passed since the backup. */
  readonly keepTtl: boolean;
  /** What comes was not checked before: each block is, before it is sent. */
  readonly unchecked: boolean;
  /** null: the backup is not encrypted. */
  readonly keys: BackupKeys | null;
  /** Cluster users and settings: with or without the user that restores, or not at all. */
  readonly users: "others" | "all" | "none";
}

/** One restore under way; its fields tell how far it is. */
export class RestoreRun {
  readonly #cluster: ClusterHttp;
  readonly #options: RestoreOptions;
  readonly #inFlight = new Set<Promise<void>>();
  #failure: Error | null = null;
  #raisedRevision = -1;
  /** Of the backup; 1 before that is known. */
  shards = 1;
  shardsDone = 0;
  written = 0;
  skipped = 0;
  expired = 0;
  /** Libraries of functions that came. */
  libraries = 0;
  /** Records of eventual keyspaces. */
  eventual = 0;
  shared: PutBackAnswer["shared"];
  /** Of the file, sent. */
  bytes = 0;
  /** Whether anything was sent, so that the cluster may hold it. */
  hasBegun = false;
  /** Why placement rules of the backup were not added. */
  readonly refusedRules: string[] = [];
  /** Why the cluster does not keep all keys; null if it does. */
  loss: string | null = null;

  constructor(cluster: ClusterHttp, options: RestoreOptions) {
    this.#cluster = cluster;
    this.#options = options;
  }

  /** Keys whose fate is known. */
  get keys(): number {
    return this.written + this.skipped + this.expired;
  }

  /** Puts everything back. Throws what stopped it; what was written until then stays. */
  async run(path: string, source?: AsyncIterable<Uint8Array>): Promise<void> {
    const capacity = () => retried(() => this.#cluster.restoreCapacity(), mayPass);
    const before = await capacity();
    let takenAtMs = 0;
    let settings: Uint8Array | null = null;
    try {
      const { keys, unchecked } = this.#options;
      await readBackupFile(
        path,
        keys,
        unchecked,
        async ({ frame, bytes, header }) => {
          if (header !== null) this.shards = header.shardCount;
          if (frame?.type === "begin") {
            takenAtMs = frame.takenAtMs;
            await this.#raiseCounters(frame.revision, takenAtMs);
          }
          if (frame?.type === "shard-end") this.shardsDone++;
          if (frame?.type !== "block") return;
          if (frame.extra === "settings") {
            const rules = placementRulesIn(frame);
            if (rules === null) settings = bytes;
            for (const pattern of rules ?? []) await this.#addRule(pattern);
            return;
          }
          if (frame.continues || frame.extra === "eventual") await Promise.all(this.#inFlight);
          await this.#start(bytes, takenAtMs);
        },
        source,
      );
    } finally {
      await Promise.all(this.#inFlight);
    }
    if (this.#failure !== null) throw this.#failure;
    const after = await capacity();
    this.loss = hasEvicted(before.evictions, after.evictions)
      ? "the cluster has evicted keys for lack of memory"
      : after.shortage;
    // Last, because the restored users may lock this program out.
    if (settings !== null && this.#options.users !== "none") await this.#send(settings, takenAtMs);
  }

  /** Keys are complete without their rule, so a refusal is only reported. */
  async #addRule(pattern: string): Promise<void> {
    try {
      await retried(() => this.#cluster.post("/placement/add", { pattern }), mayPass);
    } catch (error) {
      if (!(error instanceof AnswerRefused)) throw error;
      this.refusedRules.push(`the placement rule '${pattern}' was not restored: ${error.message}`);
    }
  }

  /** Before the keys of a section, so that each gets a version above its former one. */
  async #raiseCounters(revision: number, takenAtMs: number): Promise<void> {
    if (revision <= this.#raisedRevision) return;
    const raise = () => this.#cluster.raiseCounters(this.#options.clusterId, revision, takenAtMs);
    await retried(raise, mayPass);
    this.#raisedRevision = revision;
  }

  /** Sends `block` once there is room for it. */
  async #start(block: Uint8Array, takenAtMs: number): Promise<void> {
    while (this.#inFlight.size >= BLOCKS_IN_FLIGHT) await Promise.race(this.#inFlight);
    if (this.#failure !== null) throw this.#failure;
    this.hasBegun = true;
    const sending = this.#send(block, takenAtMs)
      .catch((error: unknown) => {
        this.#failure ??= error instanceof Error ? error : new Error(String(error));
      })
      .finally(() => this.#inFlight.delete(sending));
    this.#inFlight.add(sending);
  }

  async #send(block: Uint8Array, takenAtMs: number): Promise<void> {
    const { clusterId, existing, users } = this.#options;
    const target = { clusterId, existing, replacesOwnUser: users === "all" };
    const answer = await retried(
      () => this.#cluster.putBack(block, { ...target, elapsedMs: this.#elapsedMs(takenAtMs) }),
      (error) => this.#failure === null && mayPass(error),
    );
    this.#count(block, answer);
  }

  #count(block: Uint8Array, answer: PutBackAnswer): void {
    const { written, skipped, expired, libraries = 0, eventual = 0 } = answer;
    this.eventual += eventual;
    this.shared ??= answer.shared;
    this.written += written;
    this.skipped += skipped;
    this.expired += expired;
    this.libraries += libraries;
    this.bytes += block.length;
  }

  #elapsedMs(takenAtMs: number): number {
    return this.#options.keepTtl ? 0 : Math.max(0, Math.floor(Date.now() - takenAtMs));
  }
}

function mayPass(error: unknown): boolean {
  return error instanceof NodeUnreachable || (error instanceof AnswerRefused && error.retryable);
}

/** What stopped a restore, and how to go on. */
export function stoppedText(error: Error, run: RestoreRun, keysExpected: number | null): string {
  const code = error instanceof AnswerRefused ? error.code : undefined;
  const what = code === "CLUSTER_FULL" ? `the cluster is full: ${error.message}` : error.message;
  const so = `stopped after ${run.keys}${keysExpected === null ? "" : ` of ${keysExpected}`} keys; the restored keys remain.`;
  return `${what}\n${so} Run it again with --merge to continue; existing keys are kept.`;
}
