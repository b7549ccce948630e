/**
 * What the operator's commands ask a node over HTTP. Any node answers for the whole cluster.
 */

import type { IncomingMessage } from "node:http";
import { buffer } from "node:stream/consumers";
import { isPacked } from "../../src/foundation/encoding/packed-values.ts";
import type {
  ChangeBatch,
  ClusterId,
  ClusterStatus,
  DiscardedWrites,
  KeyspaceStatus,
  NodeEvent,
  Promoted,
  PromoteOptions,
  RebalanceStatus,
  RecoveryPlan,
  SkipOrder,
  SkipPlan,
  UpgradePlan,
} from "../../src/index.ts";
import type { ServerTrust } from "../../src/network/net/server-trust.ts";
import type { ReplicaCheckReport } from "../../src/servers/admin/replica-check.ts";
import type { StopVerdict } from "../../src/servers/admin/status.ts";
import { extraTimeMs } from "../../src/storage/shard/transactions/extra-time.ts";
import type { RestoreCapacity } from "../../src/streams/backup/restore/restore-api.ts";
import { CommandFailed } from "../command-failed.ts";
import { escapingReviver } from "../terminal/escaping.ts";
import { UsageError } from "../usage-error.ts";
import { AnswerRefused, accepted, isMissingKey, NodeUnreachable, refusalOf } from "./answer-refused.ts";
import { type Credentials, NO_CREDENTIALS } from "./credentials.ts";
import type { HttpAnswer } from "./http-exchange.ts";
import { NodeApis, type ServerRequest } from "./node-apis.ts";

const STATUS_TIMEOUT_MS = 5_000;
const KEY_TIMEOUT_MS = 30_000;
/** A block is tried by the node for half a minute; a cut begins behind read barriers, or after looking for leaders. */
const BACKUP_TIMEOUT_MS = 45_000;
/** Joining and leaving end when the cluster has agreed and data has moved. */
const MEMBERSHIP_TIMEOUT_MS = 120_000;

/** How long a running stream may send nothing. */
const STALL_MS = 30_000;

/** Keys, and bytes of keys and values, of a whole cluster. */
export interface ClusterContents {
  readonly clusterId: ClusterId;
  readonly shardCount: number;
  readonly keys: number;
  readonly bytes: number;
  /** The caller's rights for users and settings. */
  readonly cut: { readonly readsSettings: boolean; readonly writesSettings: boolean };
}

/** Where a block goes, and how. */
export interface PutBackTarget {
  readonly clusterId: string;
  readonly existing: "skip" | "overwrite";
  /** How much of the times to live has passed. */
  readonly elapsedMs: number;
  /** Whether a block of users may change the user that sends it. */
  readonly replacesOwnUser?: boolean;
}

/** What became of the entries of one block. */
export interface PutBackAnswer {
  readonly written: number;
  readonly skipped: number;
  readonly expired: number;
  /** Libraries of functions that came. Absent: the block held none. */
  readonly libraries?: number;
  /** Records of eventual keyspaces. */
  readonly eventual?: number;
  readonly shared?: {
    readonly users: number;
    readonly createdUsers: readonly string[];
    readonly replacedUsers: readonly string[];
    readonly deletedUsers: readonly string[];
    readonly settings: number;
    readonly keptUser: string | null;
  };
}

/** `escaped`: control characters in answers are made visible, so a name cannot add lines or colours to a view. `exact`: for `--json`. */
export type AnswerStrings = "escaped" | "exact";

export class ClusterHttp {
  readonly #apis: NodeApis;
  readonly #strings: AnswerStrings;

  /** `host:port` of any node's HTTP door; of several the first living one is asked. */
  constructor(
    addresses: string | readonly string[],
    credentials = NO_CREDENTIALS,
    strings: AnswerStrings = "escaped",
    trust: ServerTrust | null = null,
  ) {
    this.#strings = strings;
    this.#apis = new NodeApis(typeof addresses === "string" ? [addresses] : addresses, credentials, trust);
  }

  /** What the nodes are told about who asks. */
  get credentials(): Credentials {
    return this.#apis.credentials;
  }

  /** How the certificates of the nodes are verified; null: plain HTTP. */
  get trust(): ServerTrust | null {
    return this.#apis.trust;
  }

  /** The same cluster, through the member at `address`, which its status names. */
  through(address: string): ClusterHttp {
    return new ClusterHttp(address, this.credentials, this.#strings, this.trust);
  }

  /** Parses an answer in JSON. Its shape is trusted. */
  parse<Answer>(text: string): Answer {
    return JSON.parse(text, this.#strings === "escaped" ? escapingReviver : undefined);
  }

  /** For people: where the answers come from. */
  get address(): string {
    return this.#apis.address;
  }

  /** Throws `UsageError` when several nodes are named and `what` is about one. */
  requireOne(what: string): void {
    const { addresses } = this.#apis;
    if (addresses.length > 1)
      throw new UsageError(
        `${what} applies to one node: pass a single address to --http instead of ${addresses.join(", ")}`,
      );
  }

  async status(timeoutMs = STATUS_TIMEOUT_MS, signal?: AbortSignal): Promise<ClusterStatus> {
    const request: ServerRequest = { method: "GET", path: "/status", timeoutMs };
    const answer = await this.#exchange(signal === undefined ? request : { ...request, signal });
    return this.parse(accepted(answer).toString());
  }

  /** `reason` is null when the node can serve; `problems` are there all the same. */
  async readiness(
    timeoutMs: number,
    path: "/readyz" | "/servingz" = "/readyz",
  ): Promise<{ readonly reason: string | null; readonly problems: readonly string[] }> {
    const answer = await this.#exchange({ method: "GET", path, timeoutMs });
    const text = answer.body.toString();
    if (answer.status !== 503 || !text.includes('"reason"')) accepted(answer);
    const {
      reason,
      problems = [],
    }: { readonly reason: string | null; readonly problems?: readonly string[] } = this.parse(text);
    return { reason, problems };
  }

  /** `reason` is null when the node may be stopped. */
  async safeToStop(timeoutMs: number): Promise<StopVerdict> {
    const answer = await this.#exchange({ method: "GET", path: "/safe-to-stop", timeoutMs });
    const text = answer.body.toString();
    if (answer.status !== 409 || !text.includes('"reason"')) accepted(answer);
    const { reason = null, warning, excess }: Partial<StopVerdict> = this.parse(text);
    return {
      reason,
      ...(warning === undefined ? {} : { warning }),
      ...(excess === undefined ? {} : { excess }),
    };
  }

  /** The value's bytes; null when there is no such key. */
  async get(key: string, consistency: "linearizable" | "local" | "stale"): Promise<Uint8Array | null> {
    const path = keyPath(key, consistency === "linearizable" ? "" : `?consistency=${consistency}`);
    const answer = await this.#exchange({ method: "GET", path, timeoutMs: KEY_TIMEOUT_MS });
    return isMissingKey(answer) ? null : accepted(answer);
  }

  /** Whether `key` holds a packed value. Returns false if the node does not tell, for whatever reason. */
  async holdsPacked(key: string): Promise<boolean> {
    const read = { method: "GET", timeoutMs: KEY_TIMEOUT_MS } as const;
    // This route counts no hit or miss, but it needs the right to TYPE, and does not decode a long value.
    const shown = await this.#exchange({ ...read, path: `/keys/${encodeURIComponent(key)}` });
    if (shown.status === 404) return false;
    if (shown.status === 200) {
      const details = this.parse<{ isPacked?: boolean; isShortened: boolean }>(shown.body.toString());
      if (!details.isShortened) return details.isPacked === true;
    }
    const { status, body } = await this.#exchange({ ...read, path: keyPath(key), range: "bytes=0-0" });
    return (status === 200 || status === 206) && isPacked(body);
  }

  async set(key: string, value: Uint8Array | string, ttlMs: number | null): Promise<void> {
    const path = keyPath(key, ttlMs === null ? "" : `?ttlMs=${ttlMs}`);
    const contentType = "application/octet-stream";
    const timeoutMs = KEY_TIMEOUT_MS + extraTimeMs(1, value.length);
    accepted(await this.#exchange({ method: "PUT", path, body: value, contentType, timeoutMs }));
  }

  /** Whether the key existed. */
  async delete(key: string): Promise<boolean> {
    const answer = await this.#exchange({ method: "DELETE", path: keyPath(key), timeoutMs: KEY_TIMEOUT_MS });
    if (isMissingKey(answer)) return false;
    accepted(answer);
    return true;
  }

  async join(seeds: readonly string[], force = false): Promise<void> {
    await this.#order("/admin/join", { seeds, ...(force ? { force } : {}) });
  }

  /**
   * Drains `nodeId`, or the node that answers when null. Returns once the cluster no longer counts on it; for the node that answers, once
   * the cluster knows that it leaves.
   */
  async leave(nodeId: string | null, force = false): Promise<void> {
    await this.#order("/admin/leave", {
      ...(nodeId === null ? {} : { nodeId }),
      ...(force ? { force } : {}),
    });
  }

  /** What {@link recover} would do. */
  async recoveryPlan(): Promise<RecoveryPlan> {
    const timeoutMs = MEMBERSHIP_TIMEOUT_MS;
    const answer = await this.#exchange({ method: "GET", path: "/admin/recover", timeoutMs });
    const plan: RecoveryPlan = this.parse(accepted(answer).toString());
    return plan;
  }

  /** Gives up the members in `lost`, and lets every group without a majority go on with what is left. */
  async recover(lost: readonly string[]): Promise<RecoveryPlan> {
    const plan: RecoveryPlan = this.parse((await this.#order("/admin/recover", { lost })).toString());
    return plan;
  }

  /** Removes the reports of discarded writes from the status, and returns them. */
  async acknowledgeDiscarded(): Promise<{ readonly acknowledged: readonly DiscardedWrites[] }> {
    return this.parse((await this.#order("/admin/recover/acknowledge", {})).toString());
  }

  /** What {@link skipEntry} would do to each quarantined shard. */
  async skipPlan(): Promise<readonly SkipPlan[]> {
    const answer = await this.#exchange({
      method: "GET",
      path: "/admin/skip",
      timeoutMs: MEMBERSHIP_TIMEOUT_MS,
    });
    const { skips }: { skips: readonly SkipPlan[] } = JSON.parse(accepted(answer).toString());
    return skips;
  }

  async skipEntry({ shard, index, step }: SkipOrder): Promise<SkipPlan> {
    const skipped: SkipPlan = JSON.parse(
      (await this.#order("/admin/skip", { shard, index, step })).toString(),
    );
    return skipped;
  }

  /** Begins a comparison of replicas, or returns the progress of the comparison `id`. */
  async checkReplicas(id: string | null): Promise<ReplicaCheckReport> {
    return this.parse((await this.#order("/admin/check-replicas", { id })).toString());
  }

  /** What {@link upgrade} would do. */
  async upgradePlan(): Promise<UpgradePlan> {
    const answer = await this.#exchange({
      method: "GET",
      path: "/admin/upgrade",
      timeoutMs: STATUS_TIMEOUT_MS,
    });
    const plan: UpgradePlan = this.parse(accepted(answer).toString());
    return plan;
  }

  /** Has the cluster use what its newer release brought, for good. */
  async upgrade(): Promise<UpgradePlan> {
    const plan: UpgradePlan = this.parse((await this.#order("/admin/upgrade", {})).toString());
    return plan;
  }

  /** Has the read replica found a new cluster. Large copies take minutes. */
  async promote(order: PromoteOptions): Promise<Promoted> {
    const request = { path: "/admin/promote", body: JSON.stringify(order), contentType: "application/json" };
    const answer = await this.#exchange({ ...request, method: "POST", timeoutMs: 3_600_000 });
    const promoted: Promoted = this.parse(accepted(answer).toString());
    return promoted;
  }

  /** Events from now on, until the node closes. */
  async *events(): AsyncGenerator<NodeEvent> {
    const response = await this.#stream("/events", STATUS_TIMEOUT_MS);
    for await (const line of this.#lines(response)) {
      const event: NodeEvent | { readonly type: "heartbeat" } = this.parse(line);
      if (event.type !== "heartbeat") yield event;
    }
  }

  /** The batches of `GET /changes`, with their strings unchanged. It ends only by throwing. */
  async *changes(query: URLSearchParams, signal: AbortSignal): AsyncGenerator<ChangeBatch> {
    const path = `/changes?${query}`;
    const response = await this.#apis.stream({ method: "GET", path, timeoutMs: STATUS_TIMEOUT_MS, signal });
    if (response.statusCode !== 200)
      accepted({ status: response.statusCode ?? 0, body: await buffer(response) });
    const { address } = this;
    response.setTimeout(STALL_MS, () => response.destroy());
    try {
      for await (const line of this.#lines(response)) {
        const batch: ChangeBatch | { readonly error: { readonly code: string } } = JSON.parse(line);
        if (!("error" in batch)) yield batch;
        else if (batch.error.code === "CREMA_CLOSED") break;
        else throw refusalOf(200, JSON.stringify(batch.error));
      }
    } catch (error) {
      if (error instanceof AnswerRefused || !(error instanceof CommandFailed)) throw error;
    } finally {
      response.destroy();
    }
    this.#apis.brokeOff();
    throw new NodeUnreachable(`${address} closed the connection, or sent nothing for ${STALL_MS / 1_000} s`);
  }

  async rebalanceStatus(): Promise<RebalanceStatus> {
    const answer = await this.#exchange({ method: "GET", path: "/rebalance", timeoutMs: STATUS_TIMEOUT_MS });
    const status: RebalanceStatus = this.parse(accepted(answer).toString());
    return status;
  }

  /** Pauses or resumes; returns once the cluster has committed it. */
  async pauseRebalancing(paused: boolean): Promise<void> {
    await this.#order(`/rebalance/${paused ? "pause" : "resume"}`, {});
  }

  /** Ends a `CLIENT PAUSE` on all members. */
  async unpauseClients(): Promise<void> {
    await this.#order("/clients/unpause", {});
  }

  async keyspaces(): Promise<readonly KeyspaceStatus[]> {
    const answer = await this.#exchange({ method: "GET", path: "/keyspaces", timeoutMs: STATUS_TIMEOUT_MS });
    const keyspaces: readonly KeyspaceStatus[] = this.parse(accepted(answer).toString());
    return keyspaces;
  }

  async createKeyspace(name: string, settings: Readonly<Record<string, unknown>>): Promise<void> {
    await this.#order("/keyspaces/create", { name, ...settings });
  }

  /** False: there was none. */
  async dropKeyspace(name: string): Promise<boolean> {
    const answer: { readonly dropped: boolean } = this.parse(
      (await this.#order("/keyspaces/drop", { name })).toString(),
    );
    return answer.dropped;
  }

  /** Members that the asked node has compared itself with. */
  async repairKeyspaces(): Promise<number> {
    const answer: { readonly compared: number } = this.parse(
      (await this.#order("/keyspaces/repair", {})).toString(),
    );
    return answer.compared;
  }

  /** The JSON document at `path`. */
  async read<Answer>(path: string): Promise<Answer> {
    const answer = await this.#exchange({ method: "GET", path, timeoutMs: STATUS_TIMEOUT_MS });
    return this.parse(accepted(answer).toString());
  }

  /** Sends an admin command, and returns its JSON response. */
  async post<Answer>(path: string, order: object): Promise<Answer> {
    return this.parse((await this.#order(path, order)).toString());
  }

  /** What the cluster holds. Throws `CommandFailed` if the node has no cluster. */
  async contents(): Promise<ClusterContents> {
    const answer = await this.#exchange({ method: "GET", path: "/backup", timeoutMs: BACKUP_TIMEOUT_MS });
    const contents: ClusterContents = this.parse(accepted(answer).toString());
    if (contents.clusterId === null)
      throw new CommandFailed(`${this.address} does not belong to a cluster yet`);
    return contents;
  }

  /** The history of one consistent cut, as it comes. Breaking off ends it at the node too. */
  async *backupCut(): AsyncGenerator<Uint8Array> {
    const response = await this.#stream("/backup/cut", BACKUP_TIMEOUT_MS);
    try {
      for await (const chunk of withinStall(response)) yield chunk;
    } catch (error) {
      const message = `${this.address} closed the connection while sending the backup`;
      this.#apis.brokeOff();
      throw new NodeUnreachable(message, { cause: error });
    } finally {
      response.destroy();
    }
  }

  /** Resolves when the cluster has written a full backup to its `--backup-to`. */
  async backUpNow(takesOver: boolean): Promise<{ readonly clusterId: string }> {
    const request = {
      path: `/backup/now?takeOver=${takesOver}`,
      body: "{}",
      contentType: "application/json",
    };
    return this.parse(
      accepted(await this.#exchange({ ...request, method: "POST", timeoutMs: 3_600_000 })).toString(),
    );
  }

  /** Puts the entries of one block back, unless the node belongs to another cluster than `target` says. */
  async putBack(block: Uint8Array, target: PutBackTarget): Promise<PutBackAnswer> {
    const { clusterId, existing, elapsedMs } = target;
    const ownUser = target.replacesOwnUser ? "&ownUser=replace" : "";
    const path = `/backup/entries?cluster=${clusterId}&existing=${existing}&elapsedMs=${elapsedMs}${ownUser}`;
    const contentType = "application/octet-stream";
    const timeoutMs = BACKUP_TIMEOUT_MS;
    const answer = await this.#exchange({ method: "POST", path, body: block, contentType, timeoutMs });
    const result: PutBackAnswer = this.parse(accepted(answer).toString());
    return result;
  }

  async restoreCapacity(): Promise<RestoreCapacity> {
    const answer = await this.#exchange({
      method: "GET",
      path: "/backup/capacity",
      timeoutMs: BACKUP_TIMEOUT_MS,
    });
    return this.parse(accepted(answer).toString());
  }

  /** Lets versions and fencing tokens continue above those of a section of a backup. */
  async raiseCounters(clusterId: string, revision: number, takenAtMs: number): Promise<void> {
    const path = `/backup/counters?cluster=${clusterId}&revision=${revision}&takenAtMs=${Math.floor(takenAtMs)}`;
    const answer = await this.#exchange({
      method: "POST",
      path,
      body: "{}",
      contentType: "application/json",
      timeoutMs: BACKUP_TIMEOUT_MS,
    });
    accepted(answer);
  }

  /** Returns the streamed response to a GET of `path`. Throws if the node refuses. */
  async #stream(path: string, timeoutMs: number): Promise<IncomingMessage> {
    const response = await this.#apis.stream({ method: "GET", path, timeoutMs });
    if (response.statusCode !== 200)
      accepted({ status: response.statusCode ?? 0, body: await buffer(response) });
    return response;
  }

  async *#lines(response: IncomingMessage): AsyncGenerator<string> {
    let rest = "";
    response.setEncoding("utf8");
    try {
      for await (const chunk of response) {
        const lines = String(chunk).split("\n");
        lines[0] = rest + lines[0];
        rest = lines.pop() ?? "";
        for (const line of lines) if (line !== "") yield line;
      }
    } catch (error) {
      throw new CommandFailed(`${this.address} closed the connection`, { cause: error });
    }
  }

  async #order(path: string, order: object): Promise<Buffer> {
    const body = JSON.stringify(order);
    const contentType = "application/json";
    return accepted(
      await this.#exchange({ method: "POST", path, body, contentType, timeoutMs: MEMBERSHIP_TIMEOUT_MS }),
    );
  }

  #exchange(request: ServerRequest): Promise<HttpAnswer> {
    return this.#apis.exchange(request);
  }
}

function keyPath(key: string, query = ""): string {
  return `/kv/${encodeURIComponent(key)}${query}`;
}

/** The chunks of `response`; a node that sends nothing for long is taken for gone. */
async function* withinStall(response: IncomingMessage): AsyncGenerator<Uint8Array> {
  const timer = setTimeout(() => response.destroy(new Error("timed out waiting for data")), STALL_MS);
  try {
    for await (const chunk of response) {
      yield chunk;
      timer.refresh();
    }
  } finally {
    clearTimeout(timer);
  }
}
