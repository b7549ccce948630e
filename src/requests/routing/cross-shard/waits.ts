/**
 * Blocking commands whose keys are on several shards. No shard can serve one by itself, so the command is tried as a cross-shard job, and tried
 * again when a shard reports that one of its keys is ready. Each client has a place in the line of each key, where the shard reserves
 * the key when it is that client's turn. If many wait on this node, those that wait for the same thing share a place, and are tried oldest first.
 *
 * With many idle clients, a call that repeats a known one is not tried on arrival, because its keys are being watched already. It may time
 * out only when a linearizable check of its keys, begun after its arrival, has found nothing. One check thus serves all these clients.
 */

import { CremaError } from "../../../foundation/base/errors.ts";
import { ANY_SHARD } from "../../../foundation/base/ids.ts";
import type { Clock, Timer } from "../../../foundation/ports/clock.ts";
import { undoing } from "../../../storage/shard/blocking/blocked-clients.ts";
import { AWAIT_TURN } from "../../../storage/shard/blocking/wait-line.ts";
import { waitForStreams } from "../../../storage/shard/cross-shard/stream-waits.ts";
import { keyPositions } from "../../../storage/shard/execution/command-metadata.ts";
import type { ShardCommand, Waiting } from "../../../storage/shard/execution/shard-command.ts";
import type { CommandInvocation } from "../../../storage/shard/execution/shard-context.ts";
import type { Query } from "../../../storage/shard/query.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { ReplySink, WaitingCall } from "../../../storage/shard/shard-api.ts";
import { faultError, promisedReply } from "../../contracts/promised-reply.ts";
import { RETURN_MS, Timeouts } from "../blocking/timeouts.ts";
import type { Router } from "../router.ts";

/** Up to this many clients have places of their own, each of which costs two log entries per key and call. */
const OWN_PLACES_MAX = 64;

/** The calls that have the same arguments. */
interface CallGroup {
  readonly name: string;
  readonly queues: readonly KeyQueue[];
  /** Whether the command can be undone from its reply. */
  readonly canPutBack: boolean;
  size: number;
  /** Whether the latest attempt has run without an error. Otherwise each call is tried on arrival. */
  isValid: boolean;
  /** Calls are numbered on arrival. Those up to `emptyUpTo` are known to have found nothing. */
  arrivals: number;
  emptyUpTo: number;
  /** The attempts and checks in flight. */
  attempts: number;
  /** Calls whose timeout has passed, and that wait for the outcome of a check, or of another call's attempt. */
  readonly overdue: Set<Waiter>;
  /** This timer keeps the queues of an empty group until its clients poll again. */
  linger: Timer | null;
}

interface Waiter {
  readonly call: CommandInvocation;
  readonly timeoutMs: number;
  readonly sink: ReplySink;
  readonly group: CallGroup;
  readonly number: number;
  timer: Timer | null;
  isTrying: boolean;
  end: "none" | "time" | "over";
}

interface KeyQueue {
  readonly name: string;
  /** The arguments of `await-turn` or `await-ready`. */
  readonly args: readonly string[];
  readonly waiters: Set<Waiter>;
  /** The number of groups that wait in this queue. */
  groups: number;
  probe: WaitingCall | null;
  /** Ends the reservation of the key, if there is one. */
  release: (() => void) | null;
  /** `ready`: the key may have data, and a waiter is to be tried. `serving`: one is being tried. */
  state: "idle" | "waiting" | "ready" | "serving";
}

export class CrossShardWaits {
  readonly #router: Router;
  readonly #clock: Clock;
  readonly #queues = new Map<string, KeyQueue>();
  readonly #groups = new Map<string, CallGroup>();
  readonly #timeouts: Timeouts;
  /** The calls that have an attempt whose outcome is not known yet. */
  readonly #unanswered = new Set<Waiter>();
  #lastPlace = 0;

  constructor(router: Router, clock: Clock) {
    this.#router = router;
    this.#clock = clock;
    this.#timeouts = new Timeouts(clock);
  }

  /** @see CrossShardApi.owesPutBack */
  get owesPutBack(): boolean {
    return [...this.#unanswered].some(({ end, group }) => end === "over" && group.canPutBack);
  }

  wait(call: CommandInvocation, forMs: number, timeoutMs: number, sink: ReplySink): WaitingCall {
    const spec = this.#router.commands.find(call.args[0] ?? "") as ShardCommand;
    if (!spec.flags.includes("write"))
      return waitForStreams(this.#router, spec, call, forMs, timeoutMs, sink);
    const group = this.#groupOf(spec, call.args);
    const isWatched = group.isValid && group.queues.every(({ state }) => state === "waiting");
    const isTrying = !(isWatched && forMs > 0 && sink.runsAlone === true && this.#timeouts.isCrowded);
    const waiter: Waiter = {
      call,
      timeoutMs,
      sink,
      group,
      number: ++group.arrivals,
      timer: null,
      isTrying,
      end: "none",
    };
    group.size++;
    group.linger?.cancel();
    for (const queue of group.queues) queue.waiters.add(waiter);
    if (forMs > 0) waiter.timer = this.#timeouts.set(forMs, () => this.#stop(waiter));
    if (isTrying) this.#try(waiter, null);
    return {
      stop: () => this.#stop(waiter),
      leave: () => {
        this.#finish(waiter);
        return !waiter.isTrying;
      },
    };
  }

  #groupOf(spec: ShardCommand, args: readonly string[]): CallGroup {
    const hasOwnPlace = this.#groups.size < OWN_PLACES_MAX && !this.#timeouts.isCrowded;
    const place = hasOwnPlace ? ++this.#lastPlace : 0;
    const name = JSON.stringify([place, args]);
    const known = this.#groups.get(name);
    if (known !== undefined) return known;
    const waits = spec.waits as Waiting;
    const keys = new Set((waits.keys?.(args) ?? keyPositions(spec, args)).map((at) => args[at] as string));
    const queues = [...keys].map((key) =>
      this.#joinQueue(place, [AWAIT_TURN, key, ...waits.ofKey(args, key)]),
    );
    const group: CallGroup = {
      name,
      queues,
      canPutBack: waits.undo !== undefined,
      size: 0,
      isValid: false,
      arrivals: 0,
      emptyUpTo: 0,
      attempts: 0,
      overdue: new Set(),
      linger: null,
    };
    this.#groups.set(name, group);
    return group;
  }

  /** `place` is 0 for the queue that clients share. */
  #joinQueue(place: number, args: readonly string[]): KeyQueue {
    const name = JSON.stringify([place, args]);
    const queue = this.#queues.get(name) ?? {
      name,
      args,
      waiters: new Set(),
      groups: 0,
      probe: null,
      release: null,
      state: "idle",
    };
    this.#queues.set(name, queue);
    queue.groups++;
    return queue;
  }

  /** Runs the waiter's command once. `cause` is the queue whose key was reported ready, if any. */
  #try(waiter: Waiter, cause: KeyQueue | null): void {
    const { call, timeoutMs, sink, group } = waiter;
    const { arrivals } = group;
    group.attempts++;
    group.overdue.delete(waiter);
    waiter.isTrying = true;
    const tried = (isServed: boolean, settle: (() => void) | null): void => {
      waiter.isTrying = false;
      group.attempts--;
      // The next waiter may find something too.
      if (cause !== null) cause.state = isServed ? "ready" : "idle";
      if (cause !== null) endTurn(cause);
      if (settle !== null) this.#finish(waiter);
      for (const queue of group.queues) this.#advance(queue);
      settle?.();
      this.#endOverdue(group);
    };
    const timed = call.atMs === undefined ? call : { ...call, atMs: Math.floor(this.#router.wallMs()) };
    let isLate = false;
    const fail = (error: CremaError): void => {
      this.#failUntried([...group.overdue], error);
      tried(false, waiter.end === "over" ? null : () => sink.fail(error));
    };
    const overdue = (error: CremaError): void => {
      isLate = true;
      fail(error);
    };
    this.#unanswered.add(waiter);
    this.#router.write(ANY_SHARD, { type: "call", ...timed }, timeoutMs, {
      reply: (value) => {
        this.#unanswered.delete(waiter);
        if (isLate) {
          this.#putBack(call, value);
          return;
        }
        const isServed = value !== null;
        if (!isServed) group.emptyUpTo = Math.max(group.emptyUpTo, arrivals);
        group.isValid = !(value instanceof ErrorReply);
        if (waiter.end === "over") tried(false, () => this.#putBack(call, value));
        else tried(isServed, isServed || waiter.end === "time" ? () => sink.reply(value) : null);
      },
      fail: (error) => {
        this.#unanswered.delete(waiter);
        if (!isLate) fail(error);
      },
      // An attempt that removes an element outlives its deadline, so that a late element can be put back.
      ...(group.canPutBack && { overdue }),
    });
  }

  #advance(queue: KeyQueue): void {
    if (queue.groups === 0) {
      if (this.#queues.get(queue.name) === queue) this.#queues.delete(queue.name);
      queue.probe?.leave();
      queue.probe = null;
      if (queue.state !== "serving") endTurn(queue);
      return;
    }
    if (queue.waiters.size === 0 && queue.state === "ready") endTurn(queue);
    if (queue.state === "waiting" || queue.state === "serving") return;
    for (const waiter of queue.waiters) {
      if (waiter.isTrying) continue;
      if (queue.state === "idle") {
        this.#probe(queue, waiter.timeoutMs);
      } else {
        queue.state = "serving";
        this.#try(waiter, queue);
      }
      return;
    }
  }

  #probe(queue: KeyQueue, timeoutMs: number): void {
    const { args } = queue;
    queue.state = "waiting";
    const fail = (error: CremaError): void => {
      queue.probe = null;
      queue.state = "idle";
      this.#failUntried(
        [...queue.waiters].filter(({ isTrying }) => !isTrying),
        error,
      );
    };
    const onReady = (release: KeyQueue["release"]): void => {
      queue.probe = null;
      queue.release = release;
      queue.state = "ready";
      this.#advance(queue);
    };
    const probe = this.#router.wait(this.#router.shardOf(args[1] as string), { args }, 0, timeoutMs, {
      reply: (value) => (value instanceof ErrorReply ? fail(faultError(value)) : onReady(null)),
      ...(args[0] === AWAIT_TURN && { onTurn: onReady }),
      fail,
    });
    if (queue.state === "waiting") queue.probe = probe;
  }

  /** Fails calls that have no attempt in flight, and have therefore taken nothing. */
  #failUntried(waiters: readonly Waiter[], cause: CremaError): void {
    for (const waiter of waiters) this.#finish(waiter);
    const unchanged = new CremaError(cause.code, "could not wait for a key; nothing was changed", {
      retryable: true,
      cause,
    });
    for (const { sink } of waiters) sink.fail(unchanged);
  }

  #stop(waiter: Waiter): void {
    if (waiter.end !== "none") return;
    waiter.end = "time";
    if (!waiter.isTrying) this.#timeOut(waiter);
  }

  #timeOut(waiter: Waiter): void {
    const { group } = waiter;
    if (waiter.number <= group.emptyUpTo) {
      this.#finish(waiter);
      waiter.sink.reply(null);
      return;
    }
    group.overdue.add(waiter);
    if (group.attempts === 0) this.#check(group, waiter.timeoutMs);
  }

  #endOverdue({ overdue }: CallGroup): void {
    for (const waiter of [...overdue]) if (overdue.has(waiter)) this.#timeOut(waiter);
  }

  /** Reads whether the keys of `group` have data, which unlike an attempt takes no log entry. If so, the oldest overdue call is tried. */
  #check(group: CallGroup, timeoutMs: number): void {
    const { arrivals, queues, overdue } = group;
    const router = this.#router;
    group.attempts++;
    const reads = queues.map(({ args }) => {
      const [, key = "", name = ""] = args;
      // An existing key of the wrong type is never ready, but makes a pop fail.
      const isPop = router.commands.find(name)?.group !== "stream";
      const query: Query = isPop ? { type: "exists", keys: [key] } : { type: "call", args };
      return promisedReply((sink) =>
        router.read(router.shardOf(key), query, "linearizable", timeoutMs, sink),
      );
    });
    Promise.all(reads).then(
      (replies) => {
        const [oldest] = overdue;
        group.attempts--;
        if (!replies.some(Boolean)) group.emptyUpTo = Math.max(group.emptyUpTo, arrivals);
        else if (oldest !== undefined) this.#try(oldest, null);
        this.#endOverdue(group);
      },
      (error: CremaError) => {
        group.attempts--;
        this.#failUntried([...overdue], error);
      },
    );
  }

  #finish(waiter: Waiter): void {
    const { group, end } = waiter;
    if (end === "over") return;
    waiter.end = "over";
    waiter.timer?.cancel();
    group.overdue.delete(waiter);
    for (const queue of group.queues) queue.waiters.delete(waiter);
    if (--group.size > 0) return;
    if (end === "time" && this.#timeouts.isCrowded)
      group.linger = this.#clock.setTimer(RETURN_MS, () => this.#drop(group));
    else this.#drop(group);
  }

  #drop({ name, queues }: CallGroup): void {
    this.#groups.delete(name);
    for (const queue of queues) if (--queue.groups === 0) this.#advance(queue);
  }

  /** Undoes a pop whose client left or timed out during the commit. A moved element stays in its destination, as in Redis. */
  #putBack({ args }: CommandInvocation, answer: Reply): void {
    const key = undoing(this.#router.commands, args, answer)?.[1];
    if (key !== undefined) this.#router.putBack(this.#router.shardOf(key), args, answer);
  }
}

function endTurn(queue: KeyQueue): void {
  const { release } = queue;
  queue.release = null;
  release?.();
}
