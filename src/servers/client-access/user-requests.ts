/**
 * Stands between one connection with a user login and the replicas of this node. A request passes only if the user's rules allow it, and if
 * every session, transaction, ticket and wait that it names belongs to this client. The check precedes the log, so replicas know no users.
 */

import type { ShardId } from "../../foundation/base/ids.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { Identity } from "../../network/transport/format/handshake-codec.ts";
import type { Login } from "../../network/transport/logins.ts";
import type { AttemptSink, BatchSink, EncodedCommands } from "../../requests/contracts/attempt.ts";
import { proposeSingly } from "../../requests/replica/batched-requests.ts";
import { type Replicas, refusalBy } from "../../requests/replica/shard-service.ts";
import type { RequestTarget } from "../../requests/routing/forwarding.ts";
import type { Router } from "../../requests/routing/router.ts";
import type { TicketName } from "../../storage/shard/locks/lock-records.ts";
import type { LogOp, SessionOp } from "../../storage/shard/log-op.ts";
import type { Query } from "../../storage/shard/query.ts";
import { ErrorReply, FAULTS, type Reply } from "../../storage/shard/reply.ts";
import type { Confirmation } from "../../storage/shard/shard-api.ts";
import { batchOf } from "../../storage/shard/transactions/keys-of.ts";
import type { TransactionId } from "../../storage/shard/transactions/transaction-id.ts";
import { decodeSessionOp } from "../../storage/shard-codec/log-op-codec.ts";
import {
  type Denial,
  denialOfCall,
  denialOfLock,
  denialOfOp,
  denialOfQuery,
  denialText,
} from "./request-rights.ts";

const FOREIGN = "the request names state of another client";
const LOOKUP_TIMEOUT_MS = 2_000;
/** The maximum number of sessions in other shards whose owner is cached. */
const KNOWN_SESSIONS_MAX = 8_192;

/** Responds to a request in place of the shard. */
type Interception = (sink: AttemptSink) => void;

export interface UserRequestsDeps {
  readonly control: { readonly map: { readonly shardCount: number } | null };
  readonly shards: Replicas;
  readonly router: Pick<Router, "read" | "write" | "shardMap">;
}

export class UserRequests implements RequestTarget {
  readonly #node: UserRequestsDeps;
  readonly #login: Login;
  readonly #client: Identity;
  /** Whether the client opened a session, keyed by `shard:session`. */
  readonly #isOwn = new Map<string, boolean>();
  /** Shards that are being asked for the owner of a session. */
  readonly #asked = new Set<ShardId>();
  /** Each shard's state of blocked calls that the client began on an earlier connection, and so perhaps under other rules. */
  readonly #earlierWaits = new Map<ShardId, "allowed" | "ending">();

  constructor(node: UserRequestsDeps, login: Login, client: Identity) {
    this.#node = node;
    this.#login = login;
    this.#client = client;
  }

  propose(shard: ShardId, command: Uint8Array, sink: AttemptSink): void {
    const intercept = this.#checkWrite(shard, decodeSessionOp(new ByteReader(command)));
    if (intercept === null) this.#node.shards.propose(shard, command, sink);
    else intercept(sink);
  }

  proposeBatch(shard: ShardId, commands: EncodedCommands, sink: BatchSink): void {
    const reader = new ByteReader(commands.bytes);
    if (commands.ends.every(() => this.#checkWrite(shard, decodeSessionOp(reader)) === null))
      this.#node.shards.proposeBatch(shard, commands, sink);
    else proposeSingly(this, shard, commands, sink);
  }

  read(shard: ShardId, query: Query, sink: AttemptSink, by?: Confirmation, floor?: number): void {
    const intercept = this.#checkRead(shard, query);
    if (intercept === null) this.#node.shards.read(shard, query, sink, by, floor);
    else intercept(sink);
  }

  readBatch(shard: ShardId, queries: readonly Query[], sink: BatchSink, by?: Confirmation): void {
    if (queries.every((query) => this.#checkRead(shard, query) === null))
      this.#node.shards.readBatch(shard, queries, sink, by);
    else for (const query of queries) this.read(shard, query, sink.split(), by);
  }

  #checkRead(shard: ShardId, query: Query): Interception | null {
    const isForeign = "owner" in query && query.owner !== this.#client.boot;
    const denial = isForeign ? FOREIGN : denialOfQuery(this.#login.user, query);
    if (denial !== null) return this.#deny(shard, denial);
    if (query.type === "wait-news") return this.#checkEarlierWaits(shard);
    if (query.type !== "lock-news" || this.#denialOfTicket(shard, query.probe) === null) return null;
    // Token 0 reports the ticket as dropped. The client requests it again, and is refused.
    return this.#replyAsLeader(shard, [[query.probe, 0, 0]]);
  }

  #denialOfTicket(shard: ShardId, id: number): Denial {
    const ticket = this.#node.shards.machine(shard)?.cache.locks.find({ owner: this.#client.boot, id });
    return ticket === undefined ? null : denialOfLock(this.#login.user, ticket.lock.name);
  }

  /** Ends blocked calls that are now forbidden, and puts back what they took. The client then begins them again, and is refused. */
  #checkEarlierWaits(shard: ShardId): Interception | null {
    const { shards, router } = this.#node;
    const { boot: owner } = this.#client;
    if (this.#earlierWaits.get(shard) === "allowed") return null;
    const tickets = (shards.machine(shard)?.cache.waits.records() ?? [])
      .filter((wait) => wait.owner === owner && denialOfCall(this.#login.user, wait) !== null)
      .map(({ ticket }) => ticket);
    if (tickets.length === 0) {
      if (shards.group(shard)?.isReadyLeader === true) this.#earlierWaits.set(shard, "allowed");
      return null;
    }
    return (sink) => {
      sink.dropped("unknown");
      if (this.#earlierWaits.has(shard)) return;
      this.#earlierWaits.set(shard, "ending");
      // The client's next attempt checks again, also after a failure.
      const done = (): void => void this.#earlierWaits.delete(shard);
      const end = { type: "end-waits", owner, tickets, givesBack: true } as const;
      router.write(shard, end, LOOKUP_TIMEOUT_MS, { reply: done, fail: done });
    };
  }

  /** Checks a write. Returns null if it may enter the log. */
  #checkWrite(shard: ShardId, { session, command }: SessionOp): Interception | null {
    const denial = denialOfOp(this.#login.user, command) ?? this.#denialOfNames(shard, command);
    if (denial !== null) return this.#deny(shard, denial);
    if (command.type === "open-session" || command.type === "renew-all") return null;
    // A session of another client looks like an expired one. After a forced recovery it may be one whose id was given out again.
    if (!this.#ownsHere(shard, session)) return this.#replyAsLeader(shard, FAULTS["session-expired"]);
    switch (command.type) {
      case "end-waits":
        return this.#checkEarlierWaits(shard);
      case "close-session":
        return this.#ownsHere(shard, command.id) ? null : this.#replyAsLeader(shard, 0);
      case "decide":
      case "forget":
        return this.#ownsHere(shard, command.session) ? null : this.#replyAsLeader(shard, null);
      case "prepare":
        return this.#checkTransaction(command.id, this.#replyAsLeader(shard, FAULTS["transaction-ended"]));
      case "end":
        return this.#checkTransaction(command.id, this.#replyAsLeader(shard, null));
      default:
        return null;
    }
  }

  #denialOfNames(shard: ShardId, command: LogOp): Denial {
    const { node, boot } = this.#client;
    if ("owner" in command && command.owner !== boot) return FOREIGN;
    // The end of a batch also applies those of other senders.
    if (batchOf(command) !== undefined || "after" in command) return "only members send batches";
    if (ticketsIn(command).some(({ owner }) => owner !== boot)) return FOREIGN;
    switch (command.type) {
      case "open-session":
        return command.node === node && command.boot === boot ? null : FOREIGN;
      case "renew-lock":
        return this.#denialOfTicket(shard, command.id);
      case "renew-all":
        return command.renewals.map(({ id }) => this.#denialOfTicket(shard, id)).find(Boolean) ?? null;
      case "prepare":
      case "end":
        return this.#denialOfShards([command.id.shard]);
      case "commit":
        // Staged values need a commit even on a single shard.
        if (command.participants.length === 0 && command.options?.staged != null) return null;
        return this.#denialOfShards(command.participants);
      default:
        return null;
    }
  }

  /** Leaders contact these shards to finish a transaction that the client has left. */
  #denialOfShards(shards: readonly ShardId[]): Denial {
    const { router, control } = this.#node;
    // A shard that is about to merge still finishes its transactions.
    const count = Math.max(router.shardMap.count, control.map?.shardCount ?? 0);
    const isValid = shards.length > 0 && shards.length <= count && shards.every((shard) => shard < count);
    return isValid ? null : "the transaction names invalid shards";
  }

  #ownsHere(shard: ShardId, id: number): boolean {
    const session = this.#node.shards.machine(shard)?.cache.sessionOwner(id);
    return session?.node === this.#client.node && session.boot === this.#client.boot;
  }

  /** A transaction is named by a session in its deciding shard. Until that shard has told the owner, the client has to repeat its request. */
  #checkTransaction({ shard, session }: TransactionId, ifForeign: Interception): Interception | null {
    const isOwn = this.#ownsHere(shard, session) || this.#isOwn.get(`${shard}:${session}`);
    if (isOwn !== undefined) return isOwn ? null : ifForeign;
    return (sink) => {
      this.#lookUpOwner(shard, session);
      sink.dropped("unknown");
    };
  }

  #lookUpOwner(shard: ShardId, id: number): void {
    if (this.#asked.has(shard)) return;
    this.#asked.add(shard);
    this.#node.router.read(shard, { type: "session-owner", id }, "linearizable", LOOKUP_TIMEOUT_MS, {
      reply: (owner) => {
        const [node, boot] = Array.isArray(owner) ? owner : [];
        if (this.#isOwn.size >= KNOWN_SESSIONS_MAX) this.#isOwn.clear();
        this.#isOwn.set(`${shard}:${id}`, node === this.#client.node && boot === this.#client.boot);
        this.#asked.delete(shard);
      },
      // The client's next attempt asks again.
      fail: () => void this.#asked.delete(shard),
    });
  }

  /** Only a leader that has applied all earlier terms knows every session. */
  #replyAsLeader(shard: ShardId, reply: Reply): Interception {
    return (sink) => {
      const { shards } = this.#node;
      const group = shards.group(shard);
      if (group?.isReadyLeader === true && !group.isHalted) sink.answered(reply, shards.appliedIndex(shard));
      else sink.dropped(refusalBy(group));
    };
  }

  #deny(shard: ShardId, denial: string): Interception {
    return (sink) => {
      this.#login.noteDenial();
      const reply = new ErrorReply("denied", denialText(this.#login.user, denial));
      sink.answered(reply, this.#node.shards.appliedIndex(shard));
    };
  }
}

/** Returns the leases and tickets that a write or its steps and conditions name. */
function ticketsIn(command: LogOp | null): readonly TicketName[] {
  if (command?.type === "set") return command.lease === undefined ? [] : [command.lease];
  if (command === null || !("conditions" in command)) return [];
  return [
    ...command.conditions.flatMap(({ ticket }) => ticket ?? []),
    ...command.steps.flatMap((step) => ticketsIn(step.command)),
  ];
}
