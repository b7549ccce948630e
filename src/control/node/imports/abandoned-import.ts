/**
 * Resumes the expiry that an import holds once its importer has gone. The leader of the shard with the first checkpoint watches that key.
 * A silent import stays as it is, and can be continued, until its first key is due.
 *
 * Invariant: the checkpoint is marked before any time is changed, so no importer continues on a copy in which keys expire.
 * @see docs/decisions/0058-import.md
 */
import type { Member } from "../../../fleet/member/member.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import {
  type CheckpointHeader,
  checkpointKey,
  IMPORT_HEARTBEAT_MS,
} from "../../../foundation/base/import-keys.ts";
import { IDLE } from "../../../foundation/scheduler/tasks.ts";
import { askEveryShard } from "../../../requests/contracts/every-shard.ts";
import { promisedReply } from "../../../requests/contracts/promised-reply.ts";
import type { ShardService } from "../../../requests/replica/shard-service.ts";
import type { Router } from "../../../requests/routing/router.ts";
import { NO_TTL } from "../../../storage/shard/log-op.ts";
import type { Query } from "../../../storage/shard/query.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import { HeldExpiries } from "./held-expiries.ts";

const KEY = checkpointKey(0);
const LOOK_MS = 1_000;
const TIMEOUT_MS = 5_000;
/** An import is abandoned after this silence. In its second half all shards must have been available. */
const SILENCE_MS = 5 * IMPORT_HEARTBEAT_MS;
/** An importer without heartbeats writes only when its source does. */
const SILENCE_WITHOUT_HEARTBEAT_MS = 300_000;

export interface AbandonedImportDeps extends Pick<Member, "clock" | "tasks" | "control" | "log"> {
  readonly shards: ShardService;
  readonly router: Router;
}

/** What is known about one version of the checkpoint. */
interface Silence {
  readonly version: number;
  /** When the next step is due, on the monotonic clock. */
  dueAtMs: number;
  step: "probe" | "search" | "release" | "done";
  /** The checkpoint, once it has been read. */
  checkpoint: CheckpointHeader | null;
  /** Its stored length, which includes padding. */
  bytes: number;
  isAbandoned: boolean;
}

export class AbandonedImport {
  readonly #node: AbandonedImportDeps;
  #silence: Silence | null = null;
  #isWorking = false;

  constructor(node: AbandonedImportDeps) {
    this.#node = node;
    node.tasks.add(() => this.#look());
  }

  /** Describes the abandoned import, on the node that watches it. */
  get problem(): string | null {
    const silence = this.#silence;
    if (silence?.isAbandoned !== true || silence.version !== this.#ledVersion()) return null;
    return holdsExpiry(silence.checkpoint)
      ? "an import is not finished, and no importer is running"
      : "an import was abandoned, and its keys expire again: it cannot be continued";
  }

  #look(): number {
    const version = this.#ledVersion();
    const nowMs = this.#node.clock.nowMs();
    if (version === 0) this.#silence = null;
    else if (version !== this.#silence?.version)
      this.#silence = {
        version,
        dueAtMs: nowMs + SILENCE_MS / 2,
        step: "probe",
        checkpoint: null,
        bytes: 0,
        isAbandoned: false,
      };
    const silence = this.#silence;
    if (silence === null || silence.step === "done") return IDLE;
    if (nowMs >= silence.dueAtMs && !this.#isWorking) void this.#advance(silence);
    return LOOK_MS;
  }

  /** Returns the version of the checkpoint, or 0 if there is none or another node leads its shard. */
  #ledVersion(): number {
    const { control, router, shards } = this.#node;
    if (control.map === null) return 0;
    const shard = router.shardOf(KEY);
    if (shards.group(shard)?.isReadyLeader !== true) return 0;
    const versions = shards.machine(shard)?.cache.query({ type: "versions", keys: [KEY] }, null);
    return Array.isArray(versions) ? Number(versions[0]) : 0;
  }

  async #advance(silence: Silence): Promise<void> {
    const { clock, log } = this.#node;
    this.#isWorking = true;
    try {
      if (silence.step === "probe") await this.#probe(silence);
      else if (silence.step === "search") await this.#search(silence);
      if (silence.step === "release" && clock.nowMs() >= silence.dueAtMs) await this.#release(silence);
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      // The importer may be waiting for the end of the same outage.
      log("debug", `failed to examine an unfinished import: ${error.message}`);
      silence.step = "probe";
    } finally {
      this.#isWorking = false;
    }
  }

  async #probe(silence: Silence): Promise<void> {
    const { router, clock } = this.#node;
    const read = (shard: ShardId, query: Query): Promise<Reply> =>
      promisedReply((sink) => router.read(shard, query, "linearizable", TIMEOUT_MS, sink));
    await askEveryShard(router, (shard) => read(shard, { type: "stats" }));
    const text = await read(router.shardOf(KEY), { type: "get", key: KEY }).catch(nullIfCollection);
    const checkpoint = typeof text === "string" ? parseHeader(text) : null;
    silence.bytes = typeof text === "string" ? text.length : 0;
    silence.checkpoint = checkpoint;
    silence.step = checkpoint === null || checkpoint.phase === "snapshot" ? "done" : "search";
    const mayBeIdle = checkpoint?.hasHeartbeat !== true && holdsExpiry(checkpoint);
    silence.dueAtMs = clock.nowMs() + (mayBeIdle ? SILENCE_WITHOUT_HEARTBEAT_MS : SILENCE_MS / 2);
  }

  /** Plans the release for the time at which the first key is due, less the time that it will take. */
  async #search(silence: Silence): Promise<void> {
    const { clock } = this.#node;
    const startMs = clock.nowMs();
    silence.isAbandoned = true;
    let firstMs = holdsExpiry(silence.checkpoint) ? Number.POSITIVE_INFINITY : 0;
    for await (const page of this.#heldExpiries(silence).pages()) {
      if (this.#silence !== silence) return;
      firstMs = Math.min(firstMs, ...page.map(({ dueAtMs }) => dueAtMs));
      if (firstMs <= clock.wallMs()) break;
    }
    const tookMs = clock.nowMs() - startMs;
    silence.step = "release";
    silence.dueAtMs = clock.nowMs() + (firstMs - clock.wallMs()) - 2 * tookMs - LOOK_MS;
  }

  /** Stays at this step if a key has changed under it, or if keys have moved to other shards. */
  async #release(silence: Silence): Promise<void> {
    const { router } = this.#node;
    if (holdsExpiry(silence.checkpoint)) {
      const marked = await this.#mark(silence);
      silence.step = "probe";
      if (marked === null) return;
      this.#silence = marked;
      return this.#release(marked);
    }
    const layout = router.shardMap.version;
    let isComplete = true;
    for await (const page of this.#heldExpiries(silence).pages()) {
      // An importer that starts over has replaced the checkpoint, and holds expiry again.
      if (this.#ledVersion() !== silence.version) return;
      if ((await Promise.all(page.map((held) => held.release()))).includes(false)) isComplete = false;
    }
    if (isComplete && router.shardMap.version === layout) silence.step = "done";
  }

  /** Stops any importer for good. Returns null if one has written the checkpoint meanwhile. */
  async #mark(silence: Silence): Promise<Silence | null> {
    const { router, log } = this.#node;
    const { phase } = silence.checkpoint as CheckpointHeader;
    const checkpoint = {
      ...(silence.checkpoint as CheckpointHeader),
      phase: "diverged",
      abandonedIn: phase,
      commit: `node ${silence.version}`,
    };
    // A full cluster refuses a value that grows, so the importer needs the padding later.
    const value = JSON.stringify(checkpoint).padEnd(silence.bytes);
    const set = { type: "set", key: KEY, value, ttlMs: NO_TTL, returnOld: false } as const;
    const command = { ...set, condition: "if-version", expectedVersion: silence.version } as const;
    const version = await promisedReply((sink) =>
      router.write(router.shardOf(KEY), command, TIMEOUT_MS, sink),
    );
    if (typeof version !== "number") return null;
    log(
      "warn",
      "an import was abandoned, and its keys are due: resuming their expiry; end it with 'crema import --finish'",
    );
    return { ...silence, version, checkpoint };
  }

  /** The first checkpoint knows only of the fields of its own primary. */
  #heldExpiries({ checkpoint }: Silence): HeldExpiries {
    return new HeldExpiries(
      this.#node.router,
      checkpoint?.hasFieldExpiry === true || checkpoint?.layout !== "all",
    );
  }
}

/** Whether an importer may still rely on held times. */
function holdsExpiry(checkpoint: CheckpointHeader | null): boolean {
  const isMarked = checkpoint?.phase === "diverged" && checkpoint.abandonedIn != null;
  return !isMarked && checkpoint?.phase !== "finishing";
}

function nullIfCollection(error: unknown): null {
  if (error instanceof CremaError && error.code === "CREMA_WRONG_TYPE") return null;
  throw error;
}

/** Returns null if the key holds something else. */
function parseHeader(text: string): CheckpointHeader | null {
  try {
    const value = JSON.parse(text);
    return typeof value?.commit === "string" && typeof value.phase === "string" ? value : null;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}
