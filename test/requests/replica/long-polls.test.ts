/** Whose calls a leader ends because their node asks for no news any more. */
import { expect, it } from "vitest";
import { LongPolls } from "../../../src/requests/replica/long-polls.ts";
import type { CacheMachine } from "../../../src/storage/shard/cache-machine.ts";
import { BOOT } from "../../storage/shard/shard-driver.ts";

const QUIET = { query: () => [], appliedIndex: 1 } as unknown as CacheMachine;
const OWNERS = new Set([BOOT]);
const QUERY = { type: "wait-news", owner: BOOT, oldest: 1, ending: [] } as const;

class Asker {
  isGone = false;
  answered(): void {}
  dropped(): void {}
}

it("a node whose link has gone is missed within a second, unless it asks anew", () => {
  const questions = new LongPolls();
  const look = (nowMs: number) => {
    questions.release(QUIET, nowMs);
    return questions.missed(OWNERS, nowMs);
  };
  const [first, second] = [new Asker(), new Asker()];
  questions.ask(QUIET, QUERY, 0, first);
  first.isGone = true;
  expect(look(100)).toEqual([]);
  questions.ask(QUIET, QUERY, 300, second);
  expect(look(1_000)).toEqual([]);
  second.isGone = true;
  expect(look(1_100)).toEqual([]);
  expect(look(1_700)).toEqual([{ owner: BOOT, mayLive: true }]);
  // It is told once.
  expect(look(1_800)).toEqual([]);
  expect(look(5_300)).toEqual([{ owner: BOOT, mayLive: false }]);
});

it("a node that was answered before its link broke is missed as soon", () => {
  const questions = new LongPolls();
  const asker = new Asker();
  const served = { ...QUIET, query: () => [1] } as unknown as CacheMachine;
  questions.ask(served, QUERY, 0, asker);
  expect(questions.size).toBe(0);
  asker.isGone = true;
  expect(questions.missed(OWNERS, 100)).toEqual([]);
  expect(questions.missed(OWNERS, 600)).toEqual([{ owner: BOOT, mayLive: true }]);
});

it("a node that never asks a new leader is missed, too", () => {
  const questions = new LongPolls();
  expect(questions.missed(OWNERS, 10_000)).toEqual([]);
  expect(questions.missed(OWNERS, 11_900)).toEqual([]);
  expect(questions.missed(OWNERS, 12_000)).toEqual([{ owner: BOOT, mayLive: true }]);
  expect(questions.missed(OWNERS, 15_000)).toEqual([{ owner: BOOT, mayLive: false }]);
});

it("a node that is silent on an open link has five seconds", () => {
  const questions = new LongPolls();
  questions.ask(QUIET, QUERY, 0, new Asker());
  questions.release(QUIET, 1_000);
  expect(questions.missed(OWNERS, 4_900)).toEqual([]);
  expect(questions.missed(OWNERS, 5_000)).toEqual([{ owner: BOOT, mayLive: false }]);
});
