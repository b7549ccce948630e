/**
 * The calls of this node's clients that wait on one shard. While there are any, one question for news is always on its way to the shard's leader, who
 * holds it until there is some. It goes beside the lane of requests: there an answer that takes so long would mean that the leader is dead.
 *
 * News is only a hint. A command in the session of this node ends the waiting and brings the answer, so that happens once, whatever becomes of leaders.
 */

import { RETRY_MS } from "../../../foundation/base/backoff.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { groupOfShard, type NodeId, type ShardId } from "../../../foundation/base/ids.ts";
import { mayHaveChanged } from "../../../foundation/base/partial-writes.ts";
import type { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import type { Clock, Timer } from "../../../foundation/ports/clock.ts";
import { isReversible, UNKNOWN_TICKET, undoing } from "../../../storage/shard/blocking/blocked-clients.ts";
import type { ShardCommands } from "../../../storage/shard/execution/command-table.ts";
import type { CommandInvocation } from "../../../storage/shard/execution/shard-context.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import { ErrorReply, isShardSplit, type Reply } from "../../../storage/shard/reply.ts";
import { NO_SINK, type ReplySink } from "../../../storage/shard/shard-api.ts";
import { encodeQuery } from "../../../storage/shard-codec/query-codec.ts";
import { faultError } from "../../contracts/promised-reply.ts";
import { SILENCE_MS as DROPPED_AFTER_MS } from "../../replica/long-polls.ts";
import type { RequestEncoder } from "../forwarding.ts";
import type { LaneDeps } from "../lane-deps.ts";
import { PendingRequest, type RequestOwner } from "../pending-request.ts";
import type { ShardWrites } from "../transactions/shard-writes.ts";
import { BlockedClient, type WaitingLine } from "./blocked-client.ts";
import { RepeatedPolls } from "./repeated-polls.ts";
import { Timeouts } from "./timeouts.ts";
import { UndoQueue } from "./undo-queue.ts";

/** Tickets begin at 1, so ending this one has no effect. An empty list would end all calls of this process. */
const UNUSED_TICKET = 0;
/** A leader answers within a second. */
const SILENCE_MS = 3_000;
/** For fetching an answer that the shard has announced. */
const PATIENCE_MS = 30_000;
/** A little less than the silence after which a leader drops all calls of this node. */
const SUSPECT_AFTER_MS = DROPPED_AFTER_MS - 1_000;

/** The lines of all shards of a node. */
export interface WaitingLines {
  /** Tickets are unique in the process, so a call keeps its ticket when a split moves it. */
  nextTicket(): number;
  /**
   * Hands `client` to the line of its keys if a split or a merge has taken them from `shard`, and returns whether it did. A call whose keys are on several
   * shards now stays if the shard `mayStillWait` for it.
   */
  relocate(shard: ShardId, client: BlockedClient, mayStillWait: boolean): boolean;
  /** Whether any line has a call with `ticket`. */
  has(ticket: number): boolean;
  /** Begins a call again whose keys a split has separated. */
  continueAcross(client: BlockedClient): void;
}

export class ShardWaits implements WaitingLine, RequestOwner, RequestEncoder {
  readonly clock: Clock;
  readonly commands: ShardCommands;
  readonly timeouts: Timeouts;
  readonly #polls: RepeatedPolls;
  /** The calls that the current tick of {@link timeouts} ends; null between ticks. */
  #timedOut: BlockedClient[] | null = null;
  readonly #shard: ShardId;
  readonly #node: Omit<LaneDeps, "batching" | "counters" | "finish" | "reply">;
  readonly #writes: ShardWrites;
  /** By ticket, the oldest first. */
  readonly #waiting = new Map<number, BlockedClient>();
  /** Tickets whose end is on its way. */
  readonly #ending = new Set<number>();
  /**
   * Tickets that this shard has reported while another line had them. Around a split or a merge, a call and its ticket move at different
   * moments. Giving such a ticket back could discard the call's answer, so questions leave it out until that line is done with it.
   */
  readonly #foreign = new Set<number>();
  /** For each command in flight that may bring elements: its calls. */
  readonly #unanswered = new Set<readonly BlockedClient[]>();
  readonly #lines: WaitingLines;
  readonly #putBacks: UndoQueue;
  /** When the current question was sent, and when the last one was that a leader answered. */
  #askedMs = 0;
  #heardMs = 0;
  #question: PendingRequest | null = null;
  #timer: Timer | null = null;
  #tries = 0;
  /** It waits until the parent of its shard has the calls. */
  #awaitsMerge = false;

  constructor(
    shard: ShardId,
    node: Omit<LaneDeps, "batching" | "counters" | "finish" | "reply">,
    writes: ShardWrites,
    clock: Clock,
    commands: ShardCommands,
    lines: WaitingLines,
  ) {
    this.#lines = lines;
    this.commands = commands;
    this.#shard = shard;
    this.#node = node;
    this.#writes = writes;
    this.clock = clock;
    this.#putBacks = new UndoQueue(shard, writes, clock);
    this.timeouts = new Timeouts(clock, (fire) => this.#endTogether(fire));
    this.#polls = new RepeatedPolls(clock, (equal) => this.#register(equal));
  }

  wait(call: CommandInvocation, forMs: number, timeoutMs: number, sink: ReplySink): BlockedClient {
    const client = new BlockedClient(this, call, forMs, timeoutMs, sink);
    if (!this.#polls.take(client)) this.begin(client);
    return client;
  }

  /** Whether something may have been taken for a caller that is gone, and is not back yet. */
  get owesPutBack(): boolean {
    return this.#putBacks.isBusy || [...this.#unanswered].flat().some(({ isAwaited }) => !isAwaited);
  }

  begin(client: BlockedClient): void {
    client.waits = false;
    client.mayBeDropped = false;
    if (!client.mayWait) {
      this.#send({ type: "call", ...client.call }, [client], client.timeoutMs, {
        reply: (value) => client.reply(value),
        fail: (error) => client.fail(error),
        overdue: (error) => client.fail(error),
      });
      return;
    }
    this.#register([client]);
  }

  /** Sends calls with equal arguments as one operation, under consecutive tickets. */
  #register(clients: readonly BlockedClient[]): void {
    if (this.#waiting.size === 0) this.#heardMs = this.clock.nowMs();
    for (const client of clients) {
      client.ticket = this.#lines.nextTicket();
      this.#waiting.set(client.ticket, client);
    }
    const { ticket, call, timeoutMs } = clients[0] as BlockedClient;
    const giveUp = (error: CremaError): void => {
      const tickets = clients.map((_, at) => ticket + at).filter((each) => this.#waiting.delete(each));
      // The shard applies this after the calls, so they never stay registered.
      if (tickets.length > 0 && error.ambiguous) this.#giveBack(tickets);
      for (const client of clients) client.fail(error);
    };
    const command = { type: "wait", owner: this.#node.boot, ticket, ...call } as const;
    this.#send(clients.length === 1 ? command : { ...command, count: clients.length }, clients, timeoutMs, {
      reply: (value) => {
        for (let at = 0; at < clients.length; at++)
          this.#registered(clients[at] as BlockedClient, ticket + at, value);
        this.#ask();
      },
      fail: giveUp,
      overdue: giveUp,
    });
  }

  #registered(client: BlockedClient, ticket: number, value: Reply): void {
    const isCurrent = this.#waiting.get(ticket) === client;
    if (value !== null) this.#waiting.delete(ticket);
    if (isShardSplit(value)) this.#lines.continueAcross(client);
    else if (value !== null || isCurrent) client.reply(value);
    // Its time was over before the shard said that it waits, and the shard may not have heard.
    const mayMove = value === null && isCurrent && !this.#ending.has(ticket) && !this.#isMerged;
    const isMoved = mayMove && this.#handOver(client);
    if (value === null && isCurrent && !isMoved && !client.isAwaited) this.fetch(client);
  }

  /** Ends all calls that time out during `fire` with one operation. */
  #endTogether(fire: () => void): void {
    const timedOut: BlockedClient[] = [];
    this.#timedOut = timedOut;
    fire();
    this.#timedOut = null;
    const clients = timedOut.filter(({ ticket }) => this.#isFetchable(ticket));
    if (clients.length === 0) return;
    if (this.timeouts.isCrowded) this.#polls.expect(clients.filter(({ mayBeHeld }) => mayBeHeld));
    const timeoutMs = clients.reduce((longest, client) => Math.max(longest, client.timeoutMs), 0);
    this.#fetch(
      clients.map(({ ticket }) => ticket),
      timeoutMs,
    );
  }

  #isFetchable(ticket: number): boolean {
    return this.#waiting.has(ticket) && !this.#ending.has(ticket);
  }

  /** Takes over a call that a split or a merge has moved to this shard under its ticket. If the shard does not know it, it begins again. */
  adopt(client: BlockedClient): void {
    client.line = this;
    client.waits = true;
    if (this.#waiting.size === 0) this.#heardMs = this.clock.nowMs();
    this.#waiting.set(client.ticket, client);
    // The open question leaves this ticket out, so it is replaced.
    if (this.#foreign.delete(client.ticket)) this.#question = null;
    if (client.isOver) this.abandon(client);
    else if (!client.isAwaited) this.fetch(client);
    this.#ask();
  }

  /** Sends the calls that are being gathered, which are addressed by the present layout. */
  flush(): void {
    this.#polls.flush();
  }

  /** If a merge ends this shard, hands its calls to the line of the parent as soon as the parent knows them. */
  followMerge(): void {
    const movable = (): BlockedClient[] =>
      [...this.#waiting.values()].filter(({ waits, ticket }) => waits && !this.#ending.has(ticket));
    if (!this.#isMerged || this.#awaitsMerge || movable().length === 0) return;
    this.#awaitsMerge = true;
    // The router holds this until the parent has absorbed the child.
    this.#putBacks.send(
      { type: "end-waits", owner: this.#node.boot, tickets: [UNUSED_TICKET], givesBack: true },
      () => {
        this.#awaitsMerge = false;
        for (const client of movable()) this.#handOver(client);
        this.#ask();
      },
    );
  }

  has(ticket: number): boolean {
    return this.#waiting.has(ticket);
  }

  get #isMerged(): boolean {
    const { count, layout } = this.#writes.shardMap;
    return layout.halvings !== undefined && this.#shard >= count;
  }

  /** A split or a merge may have moved the call to another shard. */
  #handOver(client: BlockedClient): boolean {
    const isMoved = this.#lines.relocate(this.#shard, client, true);
    if (isMoved) this.#waiting.delete(client.ticket);
    return isMoved;
  }

  fetch(client: BlockedClient): void {
    if (client.ticket === 0) this.#polls.flush();
    if (this.#timedOut !== null) this.#timedOut.push(client);
    else if (this.#isFetchable(client.ticket)) this.#fetch([client.ticket], client.timeoutMs);
  }

  abandon(client: BlockedClient): boolean {
    if (client.ticket === 0) this.#polls.flush();
    const { ticket } = client;
    if (!this.#waiting.has(ticket) || this.#ending.has(ticket)) return false;
    this.#waiting.delete(ticket);
    this.#giveBack([ticket]);
    return client.waits;
  }

  putBack(args: readonly string[], answer: Reply): void {
    const undo = undoing(this.commands, args, answer);
    if (undo !== null) this.#putBacks.send({ type: "call", args: undo });
  }

  /** Sends a command whose reply may carry elements for `clients`. It outlives its deadline, so that a late element can be put back. */
  #send(
    command: LogOp,
    clients: readonly BlockedClient[],
    timeoutMs: number,
    sink: Required<Pick<ReplySink, "reply" | "fail" | "overdue">>,
  ): void {
    const settle = (): void => {
      this.#unanswered.delete(clients);
    };
    this.#unanswered.add(clients);
    this.#writes.sendInOrder(this.#shard, command, this.#writes.nowMs + timeoutMs, {
      reply(value) {
        settle();
        sink.reply(value);
      },
      fail(error) {
        settle();
        sink.fail(error);
      },
      overdue: sink.overdue,
    });
  }

  /** Fails everybody who waits, for the reason that is given. The shard may have taken something for them that nobody fetches any more. */
  close({ code, message }: CremaError): void {
    const error = new CremaError(code, `${message}; the call may or may not have been applied`, {
      ambiguous: true,
    });
    this.#timer?.cancel();
    this.#putBacks.close();
    this.#ending.clear();
    this.#question = null;
    const clients = [...this.#waiting.values(), ...this.#polls.takeHeld().flat()];
    this.#waiting.clear();
    for (const client of clients) client.fail(error);
  }

  encode({ query }: PendingRequest, to: ByteWriter): void {
    if (query !== null) encodeQuery(to, query);
  }

  onReply(request: PendingRequest, reply: Reply): void {
    if (reply instanceof ErrorReply) this.onAttemptFailed(request);
    if (request !== this.#question || reply instanceof ErrorReply) return;
    this.#question = null;
    this.#tries = 0;
    this.#checkSilence();
    this.#heardMs = Math.max(this.#heardMs, this.#askedMs);
    const news = (reply as readonly number[]).filter((ticket) => !this.#ending.has(ticket));
    const awaited = news.filter((ticket) => this.#waiting.has(ticket));
    const unknown = news.filter((ticket) => !this.#waiting.has(ticket));
    for (const ticket of unknown) if (this.#lines.has(ticket)) this.#foreign.add(ticket);
    // Their clients were told that nobody knows what became of their calls.
    const strange = unknown.filter((ticket) => !this.#foreign.has(ticket));
    this.#onAnswered(awaited);
    if (strange.length > 0) this.#giveBack(strange);
    this.#ask();
  }

  /** Fetches the answers that the follower on this node has applied. The leader would report them one round trip later. */
  onApplied(): void {
    if (this.#waiting.size === 0) return;
    const { shards, boot: owner } = this.#node;
    const news = shards.machine(this.#shard)?.cache.waits.news({ owner, oldest: 0, ending: [] }) ?? [];
    const awaited = news.filter((ticket) => this.#waiting.get(ticket)?.waits && !this.#ending.has(ticket));
    this.#onAnswered(awaited);
  }

  /** Fetches the answers of `tickets`, except those that reserve a key. Their calls end when their clients have had their turns. */
  #onAnswered(tickets: readonly number[]): void {
    const turns = tickets
      .flatMap((ticket) => this.#waiting.get(ticket) ?? [])
      .filter(({ awaitsTurn }) => awaitsTurn);
    for (const { ticket } of turns) {
      this.#waiting.delete(ticket);
      this.#ending.add(ticket);
    }
    const others = tickets.filter((ticket) => this.#waiting.has(ticket));
    if (others.length > 0) this.#fetch(others, PATIENCE_MS);
    for (const client of turns) client.takeTurn(() => this.#giveBack([client.ticket]));
  }

  onAttemptFailed(request: PendingRequest): void {
    if (request === this.#question) this.#askAgain(RETRY_MS.request);
  }

  /** Ends calls whose callers are gone. The shard puts back what it took for them. */
  #giveBack(tickets: readonly number[]): void {
    for (const ticket of tickets) this.#ending.add(ticket);
    this.#putBacks.send({ type: "end-waits", owner: this.#node.boot, tickets, givesBack: true }, () => {
      for (const ticket of tickets) this.#ending.delete(ticket);
      this.#ask();
    });
  }

  /** Ends calls that wait, and brings their answers. */
  #fetch(tickets: readonly number[], timeoutMs: number): void {
    for (const ticket of tickets) this.#ending.add(ticket);
    const clients = tickets.flatMap((ticket) => this.#waiting.get(ticket) ?? []);
    const fail = (error: CremaError): void => {
      for (const ticket of tickets) this.#fetchFailed(ticket, error);
      this.#ask();
    };
    const command = { type: "end-waits", owner: this.#node.boot, tickets, givesBack: false } as const;
    this.#send(command, clients, timeoutMs, {
      reply: (replies) => {
        if (replies instanceof ErrorReply) {
          fail(faultError(replies));
          return;
        }
        this.#checkSilence();
        for (const [at, ticket] of tickets.entries())
          this.#fetched(ticket, clients[at], (replies as readonly Reply[])[at] ?? null);
        this.#ask();
      },
      fail,
      overdue: (error) => {
        for (const client of clients) client.fail(error);
      },
    });
  }

  /** `reply`: as `end-waits` tells it. `client` may have given up since the fetch was sent: it then puts the answer back. */
  #fetched(ticket: number, client: BlockedClient | undefined, reply: Reply): void {
    this.#ending.delete(ticket);
    // During a split, the fetch can overtake the call itself, which may still take something. Its reply causes another fetch.
    if (reply === UNKNOWN_TICKET && client?.waits === false && !client.isOver) return;
    this.#waiting.delete(ticket);
    if (client === undefined) return;
    const [answer = null, resolved] = Array.isArray(reply) ? (reply as readonly Reply[]) : [];
    if (resolved !== undefined) client.call = { ...client.call, args: resolved as readonly string[] };
    const wasKnown = reply !== UNKNOWN_TICKET && resolved === undefined;
    if (answer !== null) client.answered(answer);
    else if (wasKnown || !this.#lines.relocate(this.#shard, client, false)) client.endedEmpty(wasKnown);
  }

  /** If the fetch changed nothing, the shard will have news of this ticket again. */
  #fetchFailed(ticket: number, error: CremaError): void {
    const client = this.#waiting.get(ticket);
    this.#ending.delete(ticket);
    if (client === undefined || (!error.ambiguous && client.isAwaited)) return;
    // What became of the call itself is still to come, and may be that it took something.
    if (!client.waits) return;
    this.#waiting.delete(ticket);
    this.#giveBack([ticket]);
    client.fail(
      isReversible(this.commands, client.call.args)
        ? error
        : mayHaveChanged(error, "entries may be pending for this consumer"),
    );
  }

  /** Marks the waiting calls if a leader may have gone without a question for long enough to drop them. */
  #checkSilence(): void {
    if (this.clock.nowMs() - this.#heardMs < SUSPECT_AFTER_MS) return;
    for (const client of this.#waiting.values()) client.mayBeDropped = true;
  }

  /** Asks for news, unless that is under way or nobody waits. */
  #ask(): void {
    if (this.#waiting.size === 0) return;
    this.followMerge();
    if (this.#question !== null || this.#isMerged) return;
    const { boot: owner, self, shards, forwarding } = this.#node;
    for (const ticket of this.#foreign) if (!this.#lines.has(ticket)) this.#foreign.delete(ticket);
    const query = {
      type: "wait-news",
      owner,
      oldest: this.#oldestTicket(),
      ending: [...this.#ending, ...this.#foreign],
    } as const;
    const request = new PendingRequest(
      this,
      "read",
      this.#shard,
      null,
      query,
      Number.POSITIVE_INFINITY,
      NO_SINK,
    );
    this.#askAgain(SILENCE_MS);
    this.#question = request;
    this.#askedMs = this.clock.nowMs();
    request.inFlight++;
    request.uncertain++;
    const leader = this.#leader();
    if (leader === self) {
      shards.read(this.#shard, query, request);
      return;
    }
    const channel = leader === null ? null : this.#node.channel(leader);
    if (channel === null || !forwarding.send(channel, request, this)) this.#askAgain(RETRY_MS.request);
  }

  /** @see NewsWanted.oldest */
  #oldestTicket(): number {
    for (const { waits, ticket } of this.#waiting.values())
      if (waits && !this.#ending.has(ticket)) return ticket;
    return 0;
  }

  /** Forgets the question that is under way after `delayMs`, or at once if that is short, and then asks anew. */
  #askAgain(delayMs: number): void {
    this.#timer?.cancel();
    if (delayMs === RETRY_MS.request) this.#tries++;
    this.#timer = this.clock.setTimer(delayMs, () => {
      this.#question = null;
      this.#ask();
    });
  }

  /** Whom to ask; where no leader is known, or it does not answer, one replica after the other, for each knows who leads. */
  #leader(): NodeId | null {
    const { self, shards, leaders, replicas } = this.#node;
    if (shards.group(this.#shard)?.isLeader === true) return self;
    const { leader } = leaders.get(groupOfShard(this.#shard));
    if (leader !== null && leader !== self && this.#tries % 2 === 0) return leader;
    const others = replicas(this.#shard).filter((node) => node !== self);
    return others[(this.#tries >> 1) % Math.max(1, others.length)] ?? null;
  }
}
