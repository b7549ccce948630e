/**
 * In this episode, programs watch while every machine is replaced gracefully, and while the shards split and merge. The checker
 * `lasting-watches` requires that no watch ends or misses a change, and that live maps converge. One prefix changes all the time,
 * and one only at the end.
 */

import { sleep } from "../../foundation/ports/clock.ts";
import type { LiveMap } from "../../library/api/live-map.ts";
import type { Watch } from "../../streams/changes/watch-reader.ts";
import { whatIsMissing } from "../calm.ts";
import { pick } from "../pick.ts";
import { clientProgram, memberProgram, type Program } from "../program.ts";
import { type Episode, runningSeeds } from "./episode.ts";

const PROMISE = "watches and live maps outlast planned changes";
const BUSY = "busy-counter:";
const QUIET = "quiet-flag:";
const COUNTERS = 8;
const WRITE_EVERY_MS = 150;
const LIMIT_MS = 300_000;
const CONVERGED_LIMIT_MS = 30_000;
/** The episode splits only clusters of up to this many shards, because larger ones take too long. */
const SPLIT_SHARDS_MAX = 8;

export async function playWatchedDeployment(episode: Episode): Promise<void> {
  const { fleet, history, random } = episode;
  const old = [...fleet.lives];
  if (old.some(({ node }) => node.worker !== undefined)) return;
  const client = clientProgram(
    fleet,
    old.map(({ host }) => host.address),
  );
  await call(episode, client.source.connect(LIMIT_MS));
  const writer = new CounterWriter(client);
  const watchers = [await call(episode, Watcher.open(episode, client))];

  const shards = client.source.router.shardMap.count;
  const splitAt = shards <= SPLIT_SHARDS_MAX ? random.nextBelow(old.length) : -1;
  for (const [at, life] of old.entries()) {
    const machine = fleet.addMachine();
    const next = fleet.boot(machine, runningSeeds(episode, machine));
    episode.inject("watched-deployment", `${next.name} replaces ${life.name}`);
    await until(episode, () => (next.node.control.isListed ? null : `${next.name} has not joined`));
    watchers.push(await call(episode, Watcher.open(episode, memberProgram(next))));
    await until(episode, () => next.node.notReadyReason());
    await call(episode, fleet.leave(life));
    await until(episode, () => whatIsMissing(fleet));
    if (at === splitAt) await reshard(episode, 2 * shards);
  }
  if (splitAt >= 0) await reshard(episode, shards);

  await call(episode, writer.stop());
  await call(episode, client.cache.increment(`${QUIET}0`));
  await call(episode, client.cache.delete(`${BUSY}0`));
  const keys = Array.from({ length: COUNTERS }, (_, at) => BUSY + at);
  const values = await call(episode, Promise.all(keys.map((key) => client.cache.consistentGet(key))));
  const expected = new Map(keys.map((key, at) => [key, values[at] ?? undefined]));
  for (const watcher of watchers)
    await until(episode, () => watcher.difference(expected), CONVERGED_LIMIT_MS);
  for (const watcher of watchers) watcher.close();
  await call(episode, client.client.close());
  await history.audit("a deployment with watches");
}

async function reshard(episode: Episode, shards: number): Promise<void> {
  const { fleet, random } = episode;
  episode.inject("watched-deployment", `${shards} shards`);
  // The call may be refused because an automatic split or merge is running, which tests the watches just as well.
  await call(episode, Promise.allSettled([pick(random, fleet.lives).node.resharding.run({ shards })]));
  await until(episode, () => whatIsMissing(fleet));
}

/** Increments the counters in turn. */
class CounterWriter {
  readonly #done: Promise<void>;
  #isStopped = false;

  constructor(program: Program) {
    this.#done = this.#run(program);
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#done;
  }

  async #run({ cache, process }: Program): Promise<void> {
    for (let turn = 0; !this.#isStopped; turn++) {
      // Other checkers judge failed requests.
      await Promise.allSettled([cache.increment(BUSY + (turn % COUNTERS))]);
      await sleep(process, WRITE_EVERY_MS);
    }
  }
}

/** The watches and the live map of one program. */
class Watcher {
  readonly #episode: Episode;
  readonly #name: string;
  readonly #watches: readonly Watch[];
  readonly #map: LiveMap<string>;
  /** The last value that a watch has reported for each key. */
  readonly #seen = new Map<string, string | undefined>();

  private constructor(episode: Episode, name: string, watches: readonly Watch[], map: LiveMap<string>) {
    this.#episode = episode;
    this.#name = name;
    this.#watches = watches;
    this.#map = map;
    for (const watch of watches)
      this.#read(watch).catch((error: unknown) => this.#fail(`a watch failed with ${error}`));
  }

  static async open(episode: Episode, { name, cache }: Program): Promise<Watcher> {
    // A watch with `from` has subscriptions of its own, whose position the busy prefix does not advance.
    const { shards } = await cache.stats({ timeoutMs: LIMIT_MS });
    const from = Object.fromEntries(shards.map(({ shard, revision }) => [shard, revision]));
    const watches = [cache.watch(BUSY), cache.watch(QUIET, { from })];
    await Promise.all(watches.map(({ started }) => started));
    return new Watcher(episode, name, watches, await cache.liveMap(BUSY));
  }

  /** Returns what the watches or the map have not caught up with, or null. */
  difference(expected: ReadonlyMap<string, string | undefined>): string | null {
    if (!this.#seen.has(`${QUIET}0`)) return `${this.#name} has not seen the change of the quiet prefix`;
    for (const [key, value] of expected) {
      if (this.#map.get(key) !== value)
        return `the map of ${this.#name} has ${this.#map.get(key)} at ${key}, not ${value}`;
      if (this.#seen.has(key) && this.#seen.get(key) !== value)
        return `${this.#name} has not seen ${value} at ${key}`;
    }
    return null;
  }

  close(): void {
    this.#map.close();
    for (const watch of this.#watches) void watch.return?.();
  }

  async #read(watch: Watch): Promise<void> {
    for await (const { key, value } of watch) {
      const before = this.#seen.get(key);
      if (value !== null && before !== undefined && Number(value) !== Number(before) + 1)
        this.#fail(`a watch reported ${value} after ${before} at ${key}`);
      this.#seen.set(key, value ?? undefined);
    }
  }

  #fail(details: string): void {
    fail(this.#episode, `${this.#name}: ${details}`);
  }
}

/** Waits until `obstacle` returns null. */
async function until(episode: Episode, obstacle: () => string | null, limitMs = LIMIT_MS): Promise<void> {
  if (!(await episode.history.until(() => obstacle() === null, limitMs))) fail(episode, `${obstacle()}`);
  episode.history.demand(true, PROMISE);
}

async function call<Result>(episode: Episode, work: Promise<Result>): Promise<Result> {
  let isDone = false;
  work.then(
    () => (isDone = true),
    (error: unknown) => fail(episode, `a call failed with ${error}`),
  );
  await until(episode, () => (isDone ? null : "a call has not completed"));
  return work;
}

function fail({ judge }: Episode, details: string): void {
  judge.fail("lasting-watches", PROMISE, details, judge.everybody());
}
