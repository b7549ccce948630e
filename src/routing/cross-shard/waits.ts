/**
 * Blocking commands whose keys are on several shards. No shard can serve one by itself, so the command is tried as a cross-shard job, and tried
 * again when a shard reports that one of its keys is ready. Clients of this node that wait for the same thing share one `await-ready`, and are
 * tried oldest first.
 */
import { CremaError } from "../../base/errors.ts";
import { ANY_SHARD } from "../../base/ids.ts";
import { faultError } from "../../contracts/promised-reply.ts";
import type { Clock, Timer } from "../../ports/clock.ts";
import { undoing } from "../../shard/blocking/blocked-clients.ts";
import { AWAIT_READY } from "../../shard/blocking/wait-line.ts";
import { waitForStreams } from "../../shard/cross-shard/stream-waits.ts";
import { keyPositions } from "../../shard/execution/command-metadata.ts";
import type { ShardCommand, Waiting } from "../../shard/execution/shard-command.ts";
import type { CommandInvocation } from "../../shard/execution/shard-context.ts";
import { ErrorReply, type Reply } from "../../shard/reply.ts";
import type { ReplySink, WaitingCall } from "../../shard/shard-api.ts";
import type { Router } from "../router.ts";

/** Longer times are waited for in parts: a timer cannot take them. */
const TIMER_MS_MAX = 86_400_000;

interface Waiter {
  readonly call: CommandInvocation;
  readonly timeoutMs: number;
  readonly sink: ReplySink;
  readonly lines: Line[];
  timer: Timer | null;
  isTrying: boolean;
  end: "none" | "time" | "over";
}

interface Line {
  readonly name: string;
  /** The arguments of `await-ready`. */
  readonly args: readonly string[];
  readonly waiters: Set<Waiter>;
  probe: WaitingCall | null;
  /** `ready`: the key may have something, and a waiter is to be tried. `serving`: one is being tried. */
  state: "idle" | "waiting" | "ready" | "serving";
}

export class CrossShardWaits {
  readonly #router: Router;
  readonly #clock: Clock;
  readonly #lines = new Map<string, Line>();

  constructor(router: Router, clock: Clock) {
    this.#router = router;
    this.#clock = clock;
  }

  wait(call: CommandInvocation, forMs: number, timeoutMs: number, sink: ReplySink): WaitingCall {
    const spec = this.#router.commands.find(call.args[0] ?? "") as ShardCommand;
    if (!spec.flags.includes("write"))
      return waitForStreams(this.#router, spec, call, forMs, timeoutMs, sink);
    const waiter: Waiter = { call, timeoutMs, sink, lines: [], timer: null, isTrying: true, end: "none" };
    const waits = spec.waits as Waiting;
    const positions = waits.keys?.(call.args) ?? keyPositions(spec, call.args);
    for (const key of new Set(positions.map((at) => call.args[at] as string)))
      waiter.lines.push(this.#join(waiter, [AWAIT_READY, key, ...waits.ofKey(call.args, key)]));
    if (forMs > 0) this.#arm(waiter, this.#clock.nowMs() + forMs);
    this.#try(waiter, null);
    return {
      stop: () => this.#stop(waiter),
      leave: () => {
        this.#finish(waiter);
        return !waiter.isTrying;
      },
    };
  }

  #join(waiter: Waiter, args: readonly string[]): Line {
    const name = JSON.stringify(args);
    const line = this.#lines.get(name) ?? { name, args, waiters: new Set(), probe: null, state: "idle" };
    this.#lines.set(name, line);
    line.waiters.add(waiter);
    return line;
  }

  /** `cause`: the line that has reported its key. */
  #try(waiter: Waiter, cause: Line | null): void {
    const { call, timeoutMs, sink } = waiter;
    waiter.isTrying = true;
    const tried = (isServed: boolean, settle: (() => void) | null): void => {
      waiter.isTrying = false;
      // The next waiter may find something too.
      if (cause !== null) cause.state = isServed ? "ready" : "idle";
      if (settle !== null) this.#finish(waiter);
      for (const line of waiter.lines) this.#advance(line);
      settle?.();
    };
    const timed = call.atMs === undefined ? call : { ...call, atMs: Math.floor(this.#router.wallMs()) };
    this.#router.write(ANY_SHARD, { type: "call", ...timed }, timeoutMs, {
      reply: (value) => {
        const isServed = value !== null;
        if (waiter.end === "over") tried(false, () => this.#putBack(call, value));
        else tried(isServed, isServed || waiter.end === "time" ? () => sink.reply(value) : null);
      },
      fail: (error) => tried(false, waiter.end === "over" ? null : () => sink.fail(error)),
    });
  }

  #advance(line: Line): void {
    if (line.waiters.size === 0) {
      if (this.#lines.get(line.name) === line) this.#lines.delete(line.name);
      line.probe?.leave();
      line.probe = null;
      return;
    }
    if (line.state === "waiting" || line.state === "serving") return;
    for (const waiter of line.waiters) {
      if (waiter.isTrying) continue;
      if (line.state === "idle") {
        this.#probe(line, waiter.timeoutMs);
      } else {
        line.state = "serving";
        this.#try(waiter, line);
      }
      return;
    }
  }

  #probe(line: Line, timeoutMs: number): void {
    const { args } = line;
    line.state = "waiting";
    const fail = (error: CremaError): void => {
      line.probe = null;
      const failed = [...line.waiters].filter(({ isTrying }) => !isTrying);
      for (const waiter of failed) this.#finish(waiter);
      line.state = "idle";
      // Whatever became of `await-ready`, it has taken nothing.
      const unchanged = new CremaError(error.code, "could not wait for a key; nothing was changed", {
        retryable: true,
        cause: error,
      });
      for (const { sink } of failed) sink.fail(unchanged);
    };
    const probe = this.#router.wait(this.#router.shardOf(args[1] as string), { args }, 0, timeoutMs, {
      reply: (value) => {
        if (value instanceof ErrorReply) {
          fail(faultError(value));
          return;
        }
        line.probe = null;
        line.state = "ready";
        this.#advance(line);
      },
      fail,
    });
    if (line.state === "waiting") line.probe = probe;
  }

  #arm(waiter: Waiter, untilMs: number): void {
    const leftMs = untilMs - this.#clock.nowMs();
    if (leftMs <= 0) this.#stop(waiter);
    else
      waiter.timer = this.#clock.setTimer(Math.min(leftMs, TIMER_MS_MAX), () => this.#arm(waiter, untilMs));
  }

  #stop(waiter: Waiter): void {
    if (waiter.end !== "none") return;
    waiter.end = "time";
    if (waiter.isTrying) return;
    this.#finish(waiter);
    waiter.sink.reply(null);
  }

  #finish(waiter: Waiter): void {
    waiter.end = "over";
    waiter.timer?.cancel();
    for (const line of waiter.lines) line.waiters.delete(waiter);
    for (const line of waiter.lines) if (line.waiters.size === 0) this.#advance(line);
  }

  /** The client has gone while its attempt was committed. An element that was moved stays in its destination, as it would in Redis. */
  #putBack({ args }: CommandInvocation, answer: Reply): void {
    const key = undoing(this.#router.commands, args, answer)?.[1];
    if (key !== undefined) this.#router.putBack(this.#router.shardOf(key), args, answer);
  }
}
