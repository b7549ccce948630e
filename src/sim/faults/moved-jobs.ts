/**
 * Blocking moves beside leased reads. A worker blocks in `BLMOVE`, a producer pushes a job right behind it, and the source list is read.
 * If that list is empty, the job has moved, and no member may answer that the destination is empty too.
 */
import type { Random } from "../../foundation/base/random.ts";
import { sleep } from "../../foundation/ports/clock.ts";
import type { FleetLife } from "../machine.ts";
import { answered, ask, type ClientBooks, clientsFault, type Work } from "./asking-clients.ts";
import { type Fault, isUp } from "./fault.ts";

const TIMEOUT_MS = 2_000;
/** The push follows the blocking call within this time, so that both are often in flight together, in separate entries. */
const GAP_MS_MAX = 4;
/** A slower round is not judged: the shard may have taken its worker for dead, and moved the job back. */
const JUDGED_WITHIN_MS = 1_000;

export class MovedJobs implements ClientBooks {
  readonly fault: Fault = clientsFault(this, {
    kind: "waiting",
    does: "move jobs while other nodes read the lists",
    clientsMax: 2,
    requestsMax: 20,
    thinkMs: 20,
  });
  readonly #lives: () => readonly FleetLife[];
  /** The destination lists of the running rounds. An eviction removes a list from this set. */
  readonly #judged = new Set<string>();
  #rounds = 0;
  #wrong: string | null = null;

  /** `lives` returns the members of the cluster. */
  constructor(lives: () => readonly FleetLife[]) {
    this.#lives = lives;
  }

  evicted(key: string): void {
    this.#judged.delete(key);
    this.#judged.delete(key.replace(/queue$/, "working"));
  }

  draw(random: Random): Work {
    const gapMs = random.nextFloat() * GAP_MS_MAX;
    return (life) => this.#round(life, `{job${++this.#rounds}}`, gapMs);
  }

  /** Returns the first violation, or null. */
  async reckon(): Promise<string | null> {
    return this.#wrong;
  }

  async #round(life: FleetLife, tag: string, gapMs: number): Promise<void> {
    const { router, clock } = life.node;
    const [queue, working] = [`${tag}queue`, `${tag}working`];
    const within = <Result>(work: Promise<Result>) => Promise.race([work, sleep(clock, JUDGED_WITHIN_MS)]);
    // A replica asks for a lease when it is read.
    await within(this.#readersOfEmpty(working));
    const beganMs = clock.nowMs();
    this.#judged.add(working);
    const move = { args: ["blmove", queue, working, "left", "left", "0"] };
    const moved = answered((sink) => router.wait(router.shardOf(queue), move, TIMEOUT_MS, TIMEOUT_MS, sink));
    await sleep(clock, gapMs);
    const [pushed, queued] = await Promise.all([
      ask(life, { args: ["rpush", queue, "job"] }, "write", TIMEOUT_MS),
      ask(life, { args: ["llen", queue] }, "read", TIMEOUT_MS),
    ]);
    const [stale] = (pushed === 1 && queued === 0 && (await within(this.#readersOfEmpty(working)))) || [];
    const isInTime = clock.nowMs() - beganMs < JUDGED_WITHIN_MS;
    if ((await moved) === "job" && this.#judged.has(working) && isInTime && stale !== undefined)
      this.#wrong ??= `a job had left ${queue}, but ${stale} read ${working} as empty`;
    this.#judged.delete(working);
    await ask(life, { args: ["lpop", working] }, "write", TIMEOUT_MS);
  }

  /** Reads the list `key` through every member, and returns the names of those that find it empty. */
  async #readersOfEmpty(key: string): Promise<readonly string[]> {
    const lives = this.#lives().filter((life) => isUp(life) && life.node.router.isReady);
    const lengths = await Promise.all(
      lives.map((life) => ask(life, { args: ["llen", key] }, "read", TIMEOUT_MS)),
    );
    return lives.flatMap(({ name }, at) => (lengths[at] === 0 ? name : []));
  }
}
