/**
 * A read replica on ports: it follows the change stream of a cluster into a local copy, for as long as it is open. It is a client of
 * that cluster, never a member. `src/runtime/run` gives it sockets, files and servers; the simulator gives it virtual ones.
 * @see docs/decisions/0057-read-replicas.md
 */

import { SHARD_COMMANDS } from "../../execution/commands/command-table.ts";
import { LuaScripts } from "../../execution/scripts/lua-scripts.ts";
import type { ClusterMap } from "../../fleet/cluster/cluster-map.ts";
import { ancestorsOf } from "../../fleet/cluster/settings/restore-state.ts";
import { isSplitting } from "../../fleet/cluster/split-commands.ts";
import type { LogLevel } from "../../fleet/member/node-events.ts";
import type { Address } from "../../foundation/base/address.ts";
import { CremaError, type CremaErrorCode } from "../../foundation/base/errors.ts";
import type { ClusterId } from "../../foundation/base/ids.ts";
import type { Timer } from "../../foundation/ports/clock.ts";
import type { DataBounds } from "../../foundation/ports/machine.ts";
import type { ClientPorts, ClusterClient } from "../../library/client/cluster-client.ts";
import { noResponse } from "../../network/transport/call.ts";
import type { CallOptions } from "../../requests/contracts/call-options.ts";
import type { ReplicaState, ReplicaStatus } from "../../requests/contracts/replica-api.ts";
import { CacheMachine } from "../../storage/shard/cache-machine.ts";
import { isMerge, isSplit } from "../../storage/shard/changes/change-record.ts";
import { binaryFromText } from "../../storage/shard-codec/binary-text.ts";
import type { ChangeStream } from "../../streams/changes/stream/change-stream.ts";
import { formatPosition, parsePosition, reaches } from "../../streams/changes/stream/position.ts";
import type { StreamBatch } from "../../streams/changes/stream/stream-batch.ts";
import { Conditions } from "./conditions.ts";
import type { Files } from "./files.ts";
import { ReplicaCopy } from "./replica-copy.ts";
import { ReplicaRequests } from "./replica-requests.ts";
import { ReplicaStore } from "./replica-store.ts";
import { factsOf, SourceLink } from "./source-link.ts";
import { SourceUsers } from "./source-users.ts";

/** The reported lag is measured this often, so an idle replica reports up to this much. */
const HEARTBEAT_MS = 250;
const RECONNECT_MS = 500;
const STATE_CHECK_MS = 1_000;
const USERS_REFRESH_MS = 1_000;
/** A replica that is further behind counts as disconnected. */
const DISCONNECTED_MS = 5_000;
/** Errors that end {@link ReadReplica.ready}, because the settings are at fault. */
const CONFIGURATION_ERRORS: ReadonlySet<CremaErrorCode> = new Set([
  "CREMA_CAPACITY",
  "CREMA_CERTIFICATE_INVALID",
  "CREMA_NOT_ALLOWED",
  "CREMA_NOT_AUTHENTICATED",
  "CREMA_PROTOCOL",
  "CREMA_SECRET_MISMATCH",
]);

export interface ReplicaPorts extends ClientPorts {
  /** The folder of the stored copy, or null if the copy is not stored. */
  readonly files: Files | null;
  /** The memory limits of the process, or null for none. */
  readonly memory: DataBounds | null;
  readonly log: (level: LogLevel, message: string) => void;
}

export interface ReplicaSettings {
  readonly nodes: readonly Address[];
  /** The key prefixes to replicate. Empty means all keys. */
  readonly prefixes: readonly string[];
  /** The lag beyond which reads are refused. For this and `maxMemoryBytes`, 0 means no limit. */
  readonly maxLagMs: number;
  readonly maxMemoryBytes: number;
  readonly checkpointLogBytes: number;
}

/** A cut of one of the replica's successive streams. */
interface Cut {
  readonly stream: number;
  readonly cut: number;
}

/** Throws CREMA_READONLY, for an operation that needs a member or a client of the cluster. */
export function membersOnly(): never {
  throw new CremaError("CREMA_READONLY", "not available on a read replica: use a node of the cluster");
}

export class ReadReplica {
  readonly copy: ReplicaCopy;
  readonly requests: ReplicaRequests;
  readonly link: SourceLink;
  readonly users: SourceUsers;
  readonly counters = { records: 0, snapshots: 0 };
  /** The memory limit of the copy, or 0 for none. It may change at any time. */
  maxMemoryBytes: number;
  readonly #ports: ReplicaPorts;
  readonly #settings: ReplicaSettings;
  /** The replicated key prefixes as binary strings, or null for all keys. */
  readonly #prefixes: readonly string[] | null;
  readonly #store: ReplicaStore | null;
  readonly #conditions: Conditions;
  #stream: ChangeStream | null = null;
  #streams = 0;
  #reached: Cut = { stream: 0, cut: 0 };
  /** The copy includes every write acknowledged before this time on the monotonic clock. */
  #freshAtMs = Number.NEGATIVE_INFINITY;
  /** Why the last attempt to follow the source ended; null once a batch has arrived. */
  #failure: CremaError | null = null;
  #replacedBy: ClusterId | null = null;
  #capacityError: CremaError | null = null;
  #stateTimer: Timer | null = null;
  #isSuspended = false;
  #isClosed = false;

  /** The replica takes over `ports.streams`. */
  constructor(ports: ReplicaPorts, settings: ReplicaSettings) {
    const { clock, random, keyHash, files, log } = ports;
    const scripts = new LuaScripts(keyHash.modulo);
    const options = {
      changeHistoryMax: 1,
      hashSeed: [random.nextU32(), random.nextU32()],
      reserveIndex: (bytes: number) => this.#limitExceededWith(bytes) === null,
    } as const;
    const copy = new ReplicaCopy(
      () => new CacheMachine(options, null, scripts, SHARD_COMMANDS),
      keyHash.modulo,
    );
    const prefixes =
      settings.prefixes.length === 0 ? null : [...new Set(settings.prefixes)].sort().map(binaryFromText);
    const { checkpointLogBytes } = settings;
    this.copy = copy;
    this.maxMemoryBytes = settings.maxMemoryBytes;
    this.link = new SourceLink(ports, settings.nodes);
    this.users = new SourceUsers(ports, settings.maxLagMs);
    this.#ports = ports;
    this.#settings = settings;
    this.#prefixes = prefixes;
    this.#store = files && new ReplicaStore({ files, clock, copy, prefixes, checkpointLogBytes, log });
    this.#conditions = new Conditions(clock);
    this.requests = new ReplicaRequests({
      scripts,
      clock,
      random: random.fork(),
      copy,
      prefixes,
      conditions: this.#conditions,
      refusal: (allowsStale) => (allowsStale ? this.#refusalOfStale : this.refusal),
    });
  }

  /** Loads the stored copy, and begins to follow. Rejects with CREMA_STORE_DAMAGED, CREMA_STORE_FORMAT or CREMA_CAPACITY. */
  async start(): Promise<void> {
    const { clock, log } = this.#ports;
    const asOfMs = (await this.#store?.load(() => this.#checkMemory())) ?? 0;
    // A wall clock that went back says nothing about the age of the copy.
    if (asOfMs !== 0 && asOfMs <= clock.wallMs()) this.#freshAtMs = clock.nowMs() - (clock.wallMs() - asOfMs);
    await this.users.load(this.#freshAtMs);
    if (this.copy.served !== null)
      log("info", `resuming from the stored copy of cluster ${this.copy.source?.clusterId}`);
    void this.#run();
    this.#logStateChanges("loading");
  }

  /** Resolves once there is a complete copy. Rejects if the source refuses this replica or cannot repair its stored copy, or if the copy exceeds the memory limit. */
  async ready(options: Pick<CallOptions, "signal"> = {}): Promise<void> {
    const hasFatalFailure = (): boolean =>
      this.#failure !== null && (CONFIGURATION_ERRORS.has(this.#failure.code) || this.loss !== null);
    await this.#conditions.until(
      () => !this.#isLoading || hasFatalFailure(),
      options,
      () => "",
    );
    if (this.#capacityError !== null) throw this.#capacityError;
    if (this.loss !== null)
      throw new CremaError(
        "CREMA_STORE_DAMAGED",
        `${this.loss}. Following the source failed: ${this.#failure?.message}`,
        { cause: this.#failure },
      );
    if (this.#isLoading) throw this.#failure;
  }

  /** @see ReplicaStore.loss */
  get loss(): string | null {
    return this.#store?.loss ?? null;
  }

  get #isLoading(): boolean {
    return this.copy.served === null || this.loss !== null;
  }

  /** An upper bound on how far the copy is behind its source; infinite if unknown. */
  get lagMs(): number {
    return this.#ports.clock.nowMs() - this.#freshAtMs;
  }

  /** The error with which reads currently fail, or null if they are served. */
  get refusal(): CremaError | null {
    return this.#refusalOfStale ?? this.#lagError;
  }

  /** As {@link refusal} for a read that accepts any age. */
  get #refusalOfStale(): CremaError | null {
    if (this.#isClosed) return new CremaError("CREMA_CLOSED", "the replica is closed");
    if (this.#capacityError !== null) return this.#capacityError;
    if (this.#isLoading)
      return new CremaError(
        "CREMA_REPLICA_LOADING",
        this.loss ?? "the replica is loading its copy of the cluster",
        {
          retryable: true,
        },
      );
    return null;
  }

  get #lagError(): CremaError | null {
    const { maxLagMs } = this.#settings;
    if (maxLagMs === 0 || this.lagMs <= maxLagMs) return null;
    return new CremaError("CREMA_REPLICA_LAGGING", `${this.#lagText}; the maximum is ${maxLagMs} ms`, {
      retryable: true,
    });
  }

  get state(): ReplicaState {
    if (this.#capacityError !== null) return "full";
    if (this.#replacedBy !== null) return "source-replaced";
    if (this.#isLoading) return "loading";
    return this.#reached.stream === this.#streams && this.#stream !== null && this.lagMs < DISCONNECTED_MS
      ? "following"
      : "disconnected";
  }

  status(): ReplicaStatus {
    const { copy, state, lagMs } = this;
    const cause = copy.isStaging ? "a shard is being copied again" : this.#stream?.lastFailure?.message;
    const problems = [
      state === "disconnected" ? `${this.#lagText}${cause === undefined ? "" : `: ${cause}`}` : null,
      this.#failure?.message,
      this.#store?.problem,
      this.loss,
    ];
    return {
      state,
      sourceClusterId: copy.source?.clusterId ?? null,
      sourceAddresses: copy.source?.addresses ?? [],
      lagMs: Number.isFinite(lagMs) ? Math.ceil(lagMs) : null,
      position: copy.served && formatPosition(copy.served),
      prefixes: this.#settings.prefixes,
      keys: copy.shards.reduce((sum, { entryCount }) => sum + entryCount, 0),
      bytes: copy.size.bytes,
      stored: this.#store?.isCurrent === true,
      problems: problems.filter((problem) => typeof problem === "string"),
    };
  }

  /** Returns the stream position of the copy that reads see. Throws while there is none. */
  position(): string {
    if (this.copy.served === null) throw this.refusal;
    return formatPosition(this.copy.served);
  }

  /** Resolves when reads include the position `text`. */
  async waitFor(text: string, options: CallOptions): Promise<void> {
    const position = parsePosition(text);
    const { copy } = this;
    const isForeign = (): boolean => copy.wasComplete && copy.source?.clusterId !== position.cluster;
    const isDone = (): boolean => isForeign() || (copy.served !== null && reaches(copy.served, position));
    // Entries that change nothing here reach the copy only with a cut.
    if (!isDone()) this.#stream?.requestCut();
    await this.#conditions.until(
      isDone,
      options,
      () => `the position was not reached in time: ${this.#lagText}`,
    );
    if (!isForeign()) return;
    const message = `the position belongs to cluster ${position.cluster}, but this is a replica of ${copy.source?.clusterId}`;
    throw new CremaError("CREMA_CLUSTER_MISMATCH", message);
  }

  /** Resolves when reads include every write that was acknowledged before this call. */
  catchUp(options: CallOptions): Promise<void> {
    const stream = this.#streams;
    const cut = this.#stream?.requestCut() ?? Number.POSITIVE_INFINITY;
    const isDone = (): boolean =>
      this.#reached.stream > stream || (this.#reached.stream === stream && this.#reached.cut >= cut);
    return this.#conditions.until(isDone, options, () => `failed to catch up in time: ${this.#lagText}`);
  }

  /** Stops changing the copy until {@link resume}. Resolves when pending writes to its files have ended. */
  async suspend(): Promise<void> {
    this.#isSuspended = true;
    this.#stream?.close();
    await Promise.all([this.#store?.settle(), this.users.settle()]);
  }

  resume(): void {
    this.#isSuspended = false;
  }

  /** Stops following the source, and fails all waiting requests. Idempotent. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stateTimer?.cancel();
    this.#conditions.close(new CremaError("CREMA_CLOSED", "the replica is closed"));
    await this.suspend();
    await this.link.close();
  }

  get #lagText(): string {
    const { lagMs } = this;
    return `the replica is ${Number.isFinite(lagMs) ? `up to ${Math.ceil(lagMs)} ms` : "an unknown time"} behind its source`;
  }

  #logStateChanges(before: ReplicaState): void {
    const { state } = this;
    this.users.check();
    if (state === "following" && before !== state)
      this.#ports.log("info", `following cluster ${this.copy.source?.clusterId}`);
    if (state === "disconnected" && before === "following" && !this.#isSuspended)
      this.#ports.log("warn", this.status().problems.join("; "));
    this.#stateTimer = this.#ports.clock.setTimer(STATE_CHECK_MS, () => this.#logStateChanges(state));
  }

  async #run(): Promise<void> {
    while (!this.#isClosed) {
      try {
        if (!this.#isSuspended) await this.#follow();
      } catch (cause) {
        this.#failed(
          cause instanceof CremaError ? cause : new CremaError("CREMA_INTERNAL", String(cause), { cause }),
        );
      }
      await this.#conditions.sleep(RECONNECT_MS);
    }
  }

  async #follow(): Promise<void> {
    const { copy } = this;
    this.#checkMemory();
    const client = await this.link.connect(copy.wasComplete ? copy.source : null);
    try {
      if (this.#isSuspended) return;
      this.#accept(client.map as ClusterMap);
      // No data may arrive before the users who guard it.
      await this.users.refresh(client);
      if (this.#isSuspended) return;
      const { maxLagMs } = this.#settings;
      const heartbeatMs = maxLagMs === 0 ? HEARTBEAT_MS : Math.min(HEARTBEAT_MS, maxLagMs / 4);
      const stream = client.changes.open({
        from: copy.position ?? "snapshot",
        prefixes: this.#prefixes,
        heartbeatMs,
      });
      this.#stream = stream;
      this.#streams++;
      client.onSuccessor = () => stream.close();
      this.#followUsers(client, stream).catch((error: Error) => stream.close(error));
      await this.#read(client, stream);
    } finally {
      this.#stream = null;
      this.link.disconnect(client);
    }
  }

  /** Refreshes the users for as long as `stream` is followed. While that fails, they age until they are refused. */
  async #followUsers(client: ClusterClient, stream: ChangeStream): Promise<void> {
    for (;;) {
      await this.#conditions.sleep(USERS_REFRESH_MS);
      if (this.#stream !== stream || this.#isSuspended) return;
      await this.users.refresh(client).catch(noResponse);
    }
  }

  /** Throws unless the cluster of `map` may be followed. */
  #accept(map: ClusterMap): void {
    const { copy } = this;
    const copied = copy.source?.clusterId;
    const isRestored = copied !== undefined && ancestorsOf(map).includes(copied);
    if (isRestored)
      this.#ports.log(
        "warn",
        `cluster ${copied} was restored from its backup as cluster ${map.clusterId}; copying it again`,
      );
    this.#replacedBy = copied !== map.clusterId && copy.wasComplete && !isRestored ? map.clusterId : null;
    if (this.#replacedBy !== null)
      throw new CremaError(
        "CREMA_CLUSTER_MISMATCH",
        `the source is now cluster ${map.clusterId}, and this replica keeps its copy of cluster ${copied}, which may be the only one: ` +
          "run 'crema promote' to continue from it, or restart the replica without its data to follow the new cluster",
      );
    if (copied !== map.clusterId) copy.reset(factsOf(map));
  }

  async #read(client: ClusterClient, stream: ChangeStream): Promise<void> {
    let map: ClusterMap | null = null;
    for await (const batch of stream) {
      await this.#prepareReshards(batch);
      if (this.#isSuspended) return;
      if (client.map !== map) {
        this.copy.source = factsOf(client.map as ClusterMap);
        this.#prepareDoubling(client).catch((error: Error) => stream.close(error));
      }
      map = client.map;
      this.#applyBatch(batch, stream);
      // The stream reads far ahead, and clients must be served in between.
      if (batch.events.length > 0) await this.#nextTurn();
    }
  }

  /** Divides or joins the keys of the shards that `batch` splits or merges, while reads go on. */
  async #prepareReshards({ events }: StreamBatch): Promise<void> {
    // A split ends its batch, and a merge is alone in it.
    const last = events.at(-1);
    for (const split of last?.type === "commit" ? last.records.filter(isSplit) : [])
      while (!this.#isSuspended && !this.copy.prepareSplit(split)) await this.#nextTurn();
    for (const merge of last?.type === "commit" ? last.records.filter(isMerge) : [])
      while (!this.#isSuspended && !this.copy.prepareMerge(merge)) await this.#nextTurn();
  }

  /** Divides the keys while the source does, so that the stream seldom has to wait for that. Stops when the cluster map changes. */
  async #prepareDoubling(client: ClusterClient): Promise<void> {
    const map = client.map as ClusterMap;
    if (!isSplitting(map)) return;
    const shardCount = map.split?.isDoubling === true ? map.shardCount : 2 * map.shardCount;
    do await this.#nextTurn();
    while (!this.#isSuspended && client.map === map && !this.copy.prepareDoubling(shardCount));
  }

  #nextTurn(): Promise<void> {
    return new Promise((resolve) => this.#ports.clock.defer(resolve));
  }

  #applyBatch(batch: StreamBatch, stream: ChangeStream): void {
    const { clock, log } = this.#ports;
    const continues = this.copy.apply(batch);
    this.#store?.record(batch, continues);
    for (const event of batch.events) {
      if ("records" in event) this.counters.records += event.records.length;
      if (event.type !== "snapshot-begin") continue;
      this.counters.snapshots++;
      if (event.reason === "start") continue;
      const why =
        event.reason === "forked"
          ? "the source has lost writes that the replica has"
          : "its changes have left the backlog";
      log("warn", `shard ${event.shard} is copied again: ${why}`);
    }
    if (batch.position.isConsistent && batch.cut > 0) {
      this.#reached = { stream: this.#streams, cut: batch.cut };
      this.#freshAtMs = clock.nowMs() - stream.lagMs;
    }
    this.#failure = null;
    this.#checkMemory();
    this.#conditions.check();
  }

  /** Throws CREMA_CAPACITY while the copy is too large. */
  #checkMemory(): void {
    if (this.#limitExceededWith(0) !== null) for (const { order } of this.copy.shards) order.drop();
    if (this.copy.isStaging && this.#limitExceededWith(0) !== null) {
      this.#ports.log(
        "warn",
        "no memory for the old copy beside the new one; reads are refused until the replica has caught up",
      );
      this.copy.unstage();
    }
    const limit = this.#limitExceededWith(0);
    const message = `the copy exceeds ${limit}, so the replica neither follows nor serves reads: raise the limit, or hold fewer keys with --replica-prefix`;
    this.#capacityError = limit === null ? null : new CremaError("CREMA_CAPACITY", message);
    if (this.#capacityError !== null) throw this.#capacityError;
  }

  #limitExceededWith(addedBytes: number): string | null {
    const { bytes: heldBytes, heapBytes } = this.copy.size;
    const bytes = heldBytes + addedBytes;
    const { memory } = this.#ports;
    const { maxMemoryBytes } = this;
    if (maxMemoryBytes !== 0 && bytes > maxMemoryBytes) return `--max-memory of ${maxMemoryBytes} bytes`;
    if (memory === null) return null;
    if (heapBytes > memory.heapBytes) return `the ${memory.heapBytes} bytes that --max-old-space-size allows`;
    return maxMemoryBytes === 0 && bytes > memory.allBytes
      ? `the ${memory.allBytes} bytes that this machine holds`
      : null;
  }

  #failed(error: CremaError): void {
    if (this.#isSuspended) return;
    if (error.code !== this.#failure?.code)
      this.#ports.log(error.retryable ? "warn" : "error", `cannot follow the source: ${error.message}`);
    this.#failure = error;
    this.#conditions.check();
  }
}
