/**
 * A machine loses its power: pages that were not synced are on the disk or not, in any order. What is found afterwards is what some first part
 * of all calls made, with all that was promised to last.
 */
// @tier main-compute
import { afterEach, describe, expect, it } from "vitest";
import type { GroupWrite, LogStore } from "../../../src/consensus/log-store/log-store.ts";
import { configurationOf } from "../../../src/consensus/raft/configuration.ts";
import { type FsyncPolicy, parseFsync } from "../../../src/foundation/base/fsync-policy.ts";
import { groupId, logIndex, term } from "../../../src/foundation/base/ids.ts";
import { Random } from "../../../src/foundation/base/random.ts";
import { LevelSubject, SMALL_PAYLOADS, WITHOUT_DATA } from "./level-subject.ts";
import { SELF, StoreModel, stateText } from "./store-calls.ts";

const SEED = Number(process.env.FC_SEED ?? 1);
const EAGER = {
  dropBytesMin: 1,
  dropRecordsMin: 20,
  cleanBytesMin: 4_000,
  baseBytesMin: 2_000,
  compactBytesMin: 8_000,
};
const GROUP = groupId(3);
const subjects: LevelSubject[] = [];

afterEach(async () => {
  for (const subject of subjects.splice(0)) await subject.dispose();
});

async function subjectOf(fsync: FsyncPolicy, hasPayloads: boolean): Promise<LevelSubject> {
  const subject = new LevelSubject({ fsync }, EAGER, SMALL_PAYLOADS);
  subject.allowsPayloads = hasPayloads;
  subjects.push(subject);
  if (hasPayloads) await subject.watchPayloadSyncs();
  return subject;
}

async function load(subject: LevelSubject): Promise<string> {
  const past = await subject.open().load();
  expect(past.damaged).toEqual([]);
  return withoutVotes(stateText(past));
}

/** Votes and terms are kept apart from the log, and may be newer than its end. */
function withoutVotes(state: string): string {
  return JSON.stringify(JSON.parse(state), (key, value: unknown) =>
    key === "hardState" ? undefined : value,
  );
}

describe.each([
  ["always", false],
  ["always", true],
  ["interval:5", false],
  ["never", false],
])("with --fsync %s, and payload files allowed: %s", (policy, hasPayloads) => {
  const fsync = parseFsync(policy) as FsyncPolicy;

  it("a power cut costs nothing that was synced, and leaves no hole", async () => {
    const random = new Random(SEED, 11);
    let lost = 0;
    for (let round = 0; round < 10; round++) {
      const subject = await subjectOf(fsync, hasPayloads);
      const model = new StoreModel();
      const store = subject.open();
      await store.load();
      if (round % 2 === 1) store.limitSizeTo(WITHOUT_DATA);
      const states = [withoutVotes(model.state)];
      let confirmed = 0;
      let synced = 0;
      subject.onSync = () => {
        const reached = confirmed;
        return () => {
          synced = Math.max(synced, reached);
        };
      };
      const call = async (): Promise<void> => {
        if (states.length === 1) model.saveNode(store);
        else await model.call(store, random);
        states.push(withoutVotes(model.state));
      };
      for (let calls = 10 + random.nextBelow(150); calls > 0; calls--) {
        await call();
        if (random.nextBelow(4) > 0) continue;
        await store.idle();
        confirmed = states.length - 1;
      }
      const least = fsync.type === "always" ? confirmed : synced;
      await subject.cutPower(random);
      const found = await load(subject);
      const at = states.lastIndexOf(found);
      expect(at, `round ${round}: at least ${least} of ${states.length - 1}`).toBeGreaterThanOrEqual(least);
      lost += states.length - 1 - at;
      // What was found once does not go any more.
      await subject.cutPower(random);
      expect(await load(subject)).toBe(found);
    }
    expect(lost).toBeGreaterThan(0);
  });

  it("a vote that was confirmed is there after a power cut, whatever became of the log", async () => {
    const random = new Random(SEED, 12);
    for (let round = 2; round <= 6; round++) {
      const subject = await subjectOf(fsync, hasPayloads);
      const store = subject.open();
      await store.load();
      const base = { index: logIndex(1), term: term(1), configuration: configurationOf([SELF]) };
      const begin = { term: term(1), vote: null, commit: logIndex(1) };
      await written(store, { group: GROUP, base, checkpoint: null, entries: [], hardState: begin });
      const entry = { kind: "data", index: logIndex(2), term: term(1), data: new Uint8Array(9_000) } as const;
      await written(store, { group: GROUP, base: null, checkpoint: null, entries: [entry], hardState: null });
      const hardState = { term: term(round), vote: SELF, commit: logIndex(1) };
      await written(store, { group: GROUP, base: null, checkpoint: null, entries: [], hardState });
      await subject.cutPower(random);
      const { groups } = await subject.open().load();
      expect(groups).toMatchObject([{ hardState }]);
    }
  });
});

it("a store whose policy changes under load loses at a power cut only what the last policy allows", async () => {
  const random = new Random(SEED, 13);
  const policies = ["always", "interval:5", "never"].map((text) => parseFsync(text) as FsyncPolicy);
  for (let round = 0; round < 12; round++) {
    const subject = await subjectOf(policies[round % 3], false);
    const model = new StoreModel();
    const store = subject.open();
    await store.load();
    if (round % 2 === 1) store.limitSizeTo(WITHOUT_DATA);
    model.saveNode(store);
    const states = [withoutVotes(model.state)];
    const calls = async (count: number): Promise<void> => {
      for (let left = count; left > 0; left--) {
        await model.call(store, random);
        states.push(withoutVotes(model.state));
        if (random.nextBelow(4) === 0) await new Promise(setImmediate);
      }
    };
    for (let change = 0; change < 6; change++) {
      store.changeFsync(policies[random.nextBelow(3)]);
      await calls(30);
    }
    await store.idle();
    const last = policies[Math.floor(round / 4)];
    store.changeFsync(last);
    await store.idle();
    const changedAt = states.length - 1;
    await calls(30);
    await store.idle();
    await subject.cutPower(random);
    const least = last.type === "always" ? states.length - 1 : changedAt;
    expect(states.lastIndexOf(await load(subject)), `round ${round}`).toBeGreaterThanOrEqual(least);
  }
});

function written(store: LogStore, write: GroupWrite): Promise<void> {
  return new Promise((resolve, reject) =>
    store.write([write], (error) => (error === null ? resolve() : reject(error))),
  );
}
