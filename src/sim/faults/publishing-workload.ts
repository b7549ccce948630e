/**
 * In this workload, scripts number events and publish them, on one shard and across shards, while every member subscribes. A
 * subscriber must get the numbers of a channel in ascending order, and must get all of them unless it is notified of a loss. A
 * script that is rolled back publishes nothing.
 */
import { ANY_SHARD } from "../../foundation/base/ids.ts";
import type { Message } from "../../foundation/base/message.ts";
import type { Random } from "../../foundation/base/random.ts";
import { promisedReply } from "../../requests/contracts/promised-reply.ts";
import type { FleetLife } from "../machine.ts";
import type { Program } from "../program.ts";
import { type CheckedWorkload, eventually, outcomeOf } from "./checked-workload.ts";
import type { ProgramStep } from "./program-faults.ts";
import { scriptStep } from "./script-workload.ts";

const PUBLISH = "local number = redis.call('INCR', KEYS[1]) redis.call('PUBLISH', KEYS[1], number)";
const SOURCES = {
  alone: `${PUBLISH} return number`,
  across: `${PUBLISH} redis.call('INCR', ARGV[1]) return number`,
  oversized: "return string.rep('x', 2^30)",
};
const FORMS = ["alone", "alone", "alone", "alone", "across", "rolled-back"] as const;
/** Each room is a counter and a channel. */
const ROOMS = 6;
const TIMEOUT_MS = 3_000;

/** What a subscriber may count on, from the confirmation of its subscription until it is notified of a loss. */
interface Subscription {
  /** The first number that the subscriber has received in each room. */
  readonly first: Map<string, number>;
  /**
   * The numbers that the subscriber must receive in each room. They belong to acknowledged scripts that were sent during the
   * subscription.
   */
  readonly owed: Map<string, number[]>;
}

class Subscriber {
  subscription: Subscription | null = null;
  readonly #life: FleetLife;
  readonly #last = new Map<string, number>();
  readonly #report: (room: string, violation: string) => void;

  constructor(life: FleetLife, report: (room: string, violation: string) => void) {
    this.#life = life;
    this.#report = report;
    this.#subscribe();
  }

  hear({ channel: room, text }: Message): void {
    const [number, last] = [Number(text), this.#last.get(room) ?? 0];
    const continues = this.subscription?.first.has(room) === true;
    if (continues ? number !== last + 1 : number <= last)
      this.#report(room, `${this.#life.name} received ${number} after ${last} in ${room}`);
    if (!continues) this.subscription?.first.set(room, number);
    this.#last.set(room, number);
  }

  missed(): void {
    this.subscription = null;
    this.#subscribe();
  }

  /** Describes a message of `room` that has not arrived, or returns null. */
  lacking(room: string): string | null {
    const [first, last] = [this.subscription?.first.get(room) ?? 0, this.#last.get(room) ?? 0];
    const lacked = this.subscription?.owed.get(room)?.find((number) => number < first || number > last);
    return lacked === undefined ? null : `${this.#life.name} has silently missed ${lacked} in ${room}`;
  }

  #subscribe(): void {
    const { node, process } = this.#life;
    process.setTimer(0, () => {
      node.messages.listen({ kind: "pattern", name: "room-*" }, this);
      node.messages.whenKnown(() => {
        this.subscription = { first: new Map(), owed: new Map() };
      });
    });
  }
}

export class PublishingWorkload implements CheckedWorkload {
  readonly options = {
    kind: "publishing",
    does: "publish from scripts",
    tasksMax: 4,
    stepsMax: 200,
    thinkMs: 50,
  } as const;
  readonly promise = "messages of scripts arrive once and in order, or their loss is reported";
  readonly #lives: () => readonly FleetLife[];
  readonly #subscribers = new Map<FleetLife, Subscriber>();
  readonly #violations = new Map<string, string>();
  /** The rooms whose counters were never evicted. */
  readonly #rooms = new Set(Array.from({ length: ROOMS }, (_, room) => `room-${room}`));

  constructor(lives: () => readonly FleetLife[]) {
    this.#lives = lives;
  }

  evicted(key: string): void {
    this.#rooms.delete(key);
  }

  draw(random: Random): ProgramStep {
    const room = `room-${random.nextBelow(ROOMS)}`;
    const form = FORMS[random.nextBelow(FORMS.length)] ?? "alone";
    return async (program) => {
      const subscriptions = this.#subscribeAll().flatMap(({ subscription }) => subscription ?? []);
      const reply = await outcomeOf(publish(program, room, form));
      const number: unknown = Array.isArray(reply) ? reply.at(-1) : null;
      if (typeof number !== "number") return;
      for (const { owed } of subscriptions) owed.set(room, [...(owed.get(room) ?? []), number]);
    };
  }

  check(program: Program): Promise<string | null> {
    return eventually(program, async () => {
      const subscribers = this.#lives().flatMap((life) => this.#subscribers.get(life) ?? []);
      const findings = [...this.#rooms].flatMap(
        (room) => this.#violations.get(room) ?? subscribers.flatMap((each) => each.lacking(room) ?? []),
      );
      return findings[0] ?? null;
    });
  }

  #subscribeAll(): readonly Subscriber[] {
    const report = (room: string, violation: string): void => {
      if (!this.#violations.has(room)) this.#violations.set(room, violation);
    };
    return this.#lives()
      .filter(({ node }) => node.control.isListed)
      .map((life) => {
        const subscriber = this.#subscribers.get(life) ?? new Subscriber(life, report);
        this.#subscribers.set(life, subscriber);
        return subscriber;
      });
  }
}

function publish(program: Program, room: string, form: (typeof FORMS)[number]): Promise<unknown> {
  const { router } = program.source;
  const stepOf = (source: string) => scriptStep(program, source, room, `visits-of-${room}`);
  const alone = stepOf(SOURCES.alone);
  return promisedReply((sink) => {
    if (form === "rolled-back") router.transact([alone, stepOf(SOURCES.oversized)], [], TIMEOUT_MS, sink);
    else if (form === "across" && router.crossShard !== null)
      router.write(ANY_SHARD, stepOf(SOURCES.across).command, TIMEOUT_MS, sink);
    else router.write(alone.shard, alone.command, TIMEOUT_MS, sink);
  });
}
