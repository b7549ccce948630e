/**
 * One connected Redis client as commands see it: who it says it is and what it has set. What it sends and receives is
 * the connection's business.
 */

import type { User } from "../../execution/access/user.ts";
import type { CommandContext } from "../../execution/commands/command-context.ts";
import type { CremaError } from "../../foundation/base/errors.ts";
import type { Message } from "../../foundation/base/message.ts";
import type { RequestApi } from "../../requests/contracts/request-api.ts";
import { RecentRate } from "../../requests/traffic/recent-rate.ts";
import type { Consistency, TransactionCondition, WaitingCall } from "../../storage/shard/shard-api.ts";
import type { Denial, DenialContext } from "./access-log.ts";
import type { CommandEntry } from "./command-table.ts";
import type { PushedConnection } from "./messages/push-line.ts";
import { Subscriber } from "./messages/subscriber.ts";
import type { PausedConnection } from "./pause-gate.ts";
import type { RedisReplica, ReplicaConnection, ReplicaWishes } from "./replicas/redis-replica.ts";
import type { RespServices } from "./resp-services.ts";
import type { ClientTracking } from "./tracking/client-tracking.ts";
import type { Transaction } from "./transactions/transaction.ts";

/** CLIENT REPLY: whether answers are written. `skip-next` turns into `skip` at the next request. */
export type ReplyMode = "on" | "off" | "skip-next";

/** The services of a server, with its clients. */
export interface ClientServices extends RespServices {
  /** Connected clients by id, oldest first. */
  readonly clients: ReadonlyMap<number, Client>;
}

/** What a client and its connection know of a request. */
export interface ClientRequest extends CommandContext {
  readonly client: Client;
  readonly entry: CommandEntry;
  /** The arguments as the client has sent them. */
  readonly sent: readonly string[];
  attempt(step: () => void): void;
}

/** What commands may ask of the connection that a client came on. */
export interface ClientConnection extends PausedConnection, PushedConnection, ReplicaConnection {
  /** host:port of the other end. */
  readonly remoteAddress: string;
  /** host:port of this end. */
  readonly localAddress: string;
  /** Bytes of requests that wait for an answer, and of answers that wait for the client. */
  readonly pendingBytes: number;
  readonly outputBytes: number;
  /** Whether the client has gone, so that its long reads may be cancelled. */
  readonly isAbandoned: boolean;
  /** The protocol answers are written in. */
  setVersion(version: 2 | 3): void;
  /** Calls `step`, which is some more of `request`, in the next turn of the event loop. */
  later(request: ClientRequest, step: () => void): void;
  /**
   * Keeps back the replies from now on, until all members know of the subscriptions of this turn. Only commands that subscribe or
   * unsubscribe start meanwhile, so a pipeline of them shares one round trip to the other members.
   */
  awaitSubscriptions(): void;
  /** Called when {@link Client.waiting} has been set. */
  onBlocked(): void;
  /** Logs what `request` has thrown, and answers what the client is told of it. */
  brokenBy(request: ClientRequest, error: unknown): CremaError;
  /** Stops reading; closes once everything up to the present request is answered. */
  closeAfterReplies(): void;
  /**
   * Closes between requests: each request has either its reply or no effect. A blocked command that has received nothing gets no reply, so
   * that the client repeats it. Call it until the client has left, because a queued command may block later.
   */
  release(): void;
  /** Whether a write has started and has no result yet. A command that waits for an element does not count. */
  hasRunningWrite(): boolean;
  /** Closes at once. */
  destroy(): void;
}

/** A client's session. Ids rise by one per connection, and are never reused. */
export class Client {
  readonly id: number;
  readonly services: ClientServices;
  readonly connection: ClientConnection;
  /** Wall-clock milliseconds. */
  readonly connectedAtMs: number;
  lastRequestAtMs: number;
  /** Of its answered commands. */
  readonly rate: RecentRate;
  /** Totals since it connected. `reads` counts the chunks that its socket has delivered. */
  readonly traffic = { bytesRead: 0, bytesWritten: 0, requests: 0, reads: 0 };
  lastCommand = "NULL";
  name = "";
  libraryName = "";
  libraryVersion = "";
  version: 2 | 3 = 2;
  #consistency: Consistency = "linearizable";
  replyMode: ReplyMode = "on";
  noEvict = false;
  /** It has asked for the slot map, as a cluster client does. */
  knowsSlots = false;
  /** The slots of this node when the client's latest SCAN began. */
  scannedSlots: readonly { readonly first: number; readonly last: number }[] = [];
  /** What SELECT has chosen. */
  database = 0;
  /** The last SELECT was refused: what follows is meant for another database, and must not be carried out in this one. */
  wantsDatabase = false;
  /** From MULTI to EXEC; null: there is none. */
  transaction: Transaction | null = null;
  /** By key: what has to hold when EXEC comes. */
  readonly watched = new Map<string, TransactionCondition>();
  /** What it listens to; null: it never did. */
  subscriber: Subscriber | null = null;
  /** The call that it waits for until somebody writes; null: none. */
  waiting: WaitingCall | null = null;
  /** The request that began {@link waiting}. */
  waitingRequest: ClientRequest | null = null;
  /** Those who have unblocked it, and wait until its shard has heard of that. */
  readonly whenWaitEnds: (() => void)[] = [];
  /** What CLIENT UNBLOCK has it told if nothing came for it; null: that its time is over. */
  unblockedWith: string | null = null;
  /** What it gets since SYNC or PSYNC; null: it is no replica. */
  replica: RedisReplica | null = null;
  readonly replicaWishes: ReplicaWishes = {
    knowsMarks: false,
    wantsFileOnly: false,
    wantsNoKeys: false,
    host: null,
    port: 0,
  };
  hasLeft = false;
  /** It has published directly, and its next script or transaction has to wait until other nodes have those messages. */
  hasMessagesInFlight = false;
  #tracking: ClientTracking | null = null;
  /** Who it came as; nobody, who may do nothing, before it has said so. */
  user: User;
  /** One of its requests is changing users, and must be answered even if that ends its connection. */
  isChangingUsers = false;
  /** The number of this client's CLIENT PAUSE commands that wait for running writes. They must not wait for the EXEC that contains them. */
  runningPauses = 0;
  /** In a row. */
  wrongPasswords = 0;

  constructor(id: number, services: ClientServices, connection: ClientConnection) {
    this.id = id;
    this.services = services;
    this.connection = connection;
    this.user = services.users.whoeverComes;
    this.connectedAtMs = services.shardApi.wallMs();
    this.lastRequestAtMs = this.connectedAtMs;
    this.rate = new RecentRate(services.clock.nowMs());
  }

  /** Who keeps what it reads has to have what the shard had when changes began to be told. */
  get consistency(): Consistency {
    return this.#tracking === null ? this.#consistency : "linearizable";
  }

  /** As CLIENT LIST and CLIENT KILL call it. */
  get type(): "normal" | "pubsub" | "replica" {
    if (this.replica !== null) return "replica";
    return this.subscriber?.isListening === true ? "pubsub" : "normal";
  }

  /** Whether it is known who it is. The default user may have become open since the client came. */
  get isAuthenticated(): boolean {
    const { nobody, whoeverComes } = this.services.users;
    if (this.user === nobody) this.user = whoeverComes;
    return this.user !== nobody;
  }

  /** For ACL LOG and the figures. */
  noteDenial(
    denial: Denial,
    context: DenialContext = this.transaction === null ? "toplevel" : "multi",
  ): void {
    const { accessLog, shardApi, stats } = this.services;
    stats.denied[denial.reason]++;
    accessLog.note({ ...denial, context }, shardApi.wallMs(), this.describe());
  }

  readFrom(consistency: Consistency): void {
    this.#consistency = consistency;
  }

  /** Back to how it was when it connected: RESET. The id stays. */
  reset(): void {
    this.knowsSlots = false;
    this.name = "";
    this.user = this.services.users.whoeverComes;
    this.#consistency = "linearizable";
    this.replyMode = "on";
    this.noEvict = false;
    this.wantsDatabase = false;
    this.database = 0;
    this.endTransaction();
    this.#forgetTopics();
    this.speak(2);
  }

  /** It has gone, or is about to: nothing is sent to it any more that it does not wait for. */
  leave(): void {
    this.hasLeft = true;
    this.replica?.close();
    this.waiting?.leave();
    this.waitEnded();
    this.#forgetTopics();
  }

  /** `answer`: tells it what came of it, before anybody else hears. */
  waitEnded(answer?: () => void): void {
    this.waiting = null;
    this.waitingRequest = null;
    const told = this.whenWaitEnds.splice(0);
    answer?.();
    for (const tell of told) tell();
  }

  #forgetTopics(): void {
    this.subscriber?.goAll();
    this.services.monitors.delete(this);
    this.track(null);
  }

  /** To the shards. */
  get shardApi(): RequestApi {
    return this.#tracking?.shardApi ?? this.services.shardApi;
  }

  /** What it has asked for with CLIENT TRACKING; null: nothing. */
  get tracking(): ClientTracking | null {
    return this.#tracking;
  }

  track(tracking: ClientTracking | null): void {
    if (this.#tracking !== null) this.services.trackingTable.delete(this.#tracking);
    this.#tracking = tracking;
  }

  /** It is sent what it did not ask for at that moment. */
  listening(): Subscriber {
    this.subscriber ??= new Subscriber(this);
    return this.subscriber;
  }

  /** Publishes `message` directly, and returns the number of its subscribers. */
  publish(message: Message): number {
    const count = this.services.messages.publish(message);
    this.services.publishers.published(count);
    if (count > 0) this.hasMessagesInFlight = true;
    return count;
  }

  /** Forgets what was queued and what was watched. */
  endTransaction(): void {
    this.transaction = null;
    this.watched.clear();
  }

  speak(version: 2 | 3): void {
    this.version = version;
    this.connection.setVersion(version);
  }

  /** One line in the form of CLIENT LIST. One text, not a list of fields: there may be ten thousand of them to write in a turn. */
  describe(): string {
    const nowMs = this.services.shardApi.wallMs();
    const { remoteAddress, localAddress, pendingBytes, outputBytes } = this.connection;
    const ageSeconds = wholeSeconds(nowMs - this.connectedAtMs);
    const idleSeconds = wholeSeconds(nowMs - this.lastRequestAtMs);
    const { subscriber, tracking, traffic } = this;
    const queuedBytes = this.transaction?.bytes ?? 0;
    const listens = subscriber?.isListening === true;
    const inMulti = this.transaction !== null;
    const flags =
      `${this.replica === null ? "" : "S"}${inMulti ? "x" : ""}${listens ? "P" : ""}${trackingFlags(tracking)}${this.waiting === null ? "" : "b"}${this.consistency === "local" ? "r" : ""}${this.noEvict ? "e" : ""}` ||
      "N";
    const topics = `sub=${subscriber?.count("channel") ?? 0} psub=${subscriber?.count("pattern") ?? 0} ssub=${subscriber?.count("shard-channel") ?? 0}`;
    return (
      `id=${this.id} addr=${remoteAddress} laddr=${localAddress} fd=-1 name=${this.name} age=${ageSeconds} idle=${idleSeconds} ` +
      `flags=${flags} db=${this.database} ${topics} multi=${this.transaction?.commands.length ?? -1} watch=${this.watched.size} ` +
      `qbuf=${pendingBytes} qbuf-free=0 argv-mem=0 multi-mem=${queuedBytes} rbs=0 rbp=0 obl=0 oll=0 omem=${outputBytes} omem-shared=0 omem-unshared=${outputBytes} ` +
      `tot-mem=${pendingBytes + queuedBytes + outputBytes} events=${outputBytes > 0 ? "rw" : "r"} cmd=${this.lastCommand} ` +
      `user=${this.user.name} redir=${tracking?.wishes.redirect ?? -1} resp=${this.version} lib-name=${this.libraryName} lib-ver=${this.libraryVersion} io-thread=0 ` +
      `tot-net-in=${traffic.bytesRead} tot-net-out=${traffic.bytesWritten} tot-cmds=${traffic.requests} read-events=${traffic.reads} ` +
      `avg-pipeline-len-sum=${traffic.requests} avg-pipeline-len-cnt=${traffic.reads}`
    );
  }
}

function trackingFlags(tracking: ClientTracking | null): string {
  if (tracking === null) return "";
  return `t${tracking.isBroken ? "R" : ""}${tracking.wishes.prefixes === null ? "" : "B"}`;
}

function wholeSeconds(ms: number): number {
  return Math.max(0, Math.floor(ms / 1_000));
}
