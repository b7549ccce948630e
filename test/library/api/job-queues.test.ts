/** Stream groups as job queues, in virtual time. */
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { sleep } from "../../../src/foundation/ports/clock.ts";
import { fleet } from "../../control/reshard/split-fleet.ts";
import { connected } from "../../support/virtual-client.ts";
import { SharedCache } from "./shared-cache.ts";

async function open(shards, max = 10) {
  const { cluster, node } = await fleet(1, { machines: 1, options: { shards }, speaks: { min: 9, max } });
  const settle = (work) => cluster.settle(work, 120_000);
  const client = await connected(cluster, 9);
  const [crema, member] = [new SharedCache(client), new SharedCache(node)];
  const ask = (...words) => settle(node.cache.collections.ask(words));
  let count = 0;
  /** Returns a new stream with the jobs `0` to `jobs - 1`. */
  const queue = async (jobs, options) => {
    const stream = crema.stream(`jobs-${++count}`, options);
    await settle(Promise.all(Array.from({ length: jobs }, (_, job) => stream.add({ job }))));
    return stream;
  };
  /** Runs `handler` in the background, and records `job,deliveries`. */
  const start = (stream, name, handler, { concurrency, ...options } = {}) => {
    const [runs, errors, controller] = [[], [], new AbortController()];
    const group = stream.group("all", name, { onError: (error) => errors.push(error), ...options });
    const record = (job) => {
      runs.push(`${job.fields.job},${job.deliveries}`);
      return handler(job);
    };
    const ended = group.run(record, { concurrency, signal: controller.signal });
    const stop = () => {
      controller.abort();
      return settle(ended);
    };
    return { runs, errors, stop, ended, counts: () => settle(group.counts()) };
  };
  const pause = (delayMs) => sleep(node.clock, delayMs);
  return { cluster, client, settle, crema, member, ask, queue, start, pause };
}

const NONE = { waiting: 0, running: 0, delayed: 0, dead: 0 };
const fail = () => Promise.reject(new Error("down"));

describe.each([1, 4])("with %i shards", async (shards) => {
  const { cluster, settle, crema, member, ask, queue, start, pause } = await open(shards);

  test("run keeps to its concurrency, ends with its running jobs, and hands back the others", async () => {
    const jobs = await queue(20);
    const first = start(jobs, "one", () => pause(1_000), { concurrency: 4, prefetch: 10 });
    await cluster.run(500);
    expect(await first.counts()).toEqual({ ...NONE, waiting: 10, running: 10 });
    await first.stop();
    expect([first.runs.length, await first.counts()]).toEqual([4, { ...NONE, waiting: 16 }]);
    const second = start(member.stream(jobs.key), "two", () => {}, { concurrency: 3 });
    await cluster.run(500);
    await second.stop();
    expect([...first.runs, ...second.runs]).toEqual(Array.from({ length: 20 }, (_, job) => `${job},1`));
    expect([await second.counts(), await ask("xinfo", "CONSUMERS", jobs.key, "all")]).toEqual([NONE, []]);
  });

  test("a failing job waits longer each time, and then moves to the dead letters with its error", async () => {
    const jobs = await queue(1, { codec: "json" });
    const deadLetters = `${jobs.key}:dead`;
    const worker = start(jobs, "one", fail, { deliveriesMax: 3, deadLetters, removeAcknowledged: true });
    await cluster.run(2_500);
    expect([worker.runs, await worker.counts()]).toEqual([["0,1", "0,2"], { ...NONE, delayed: 1 }]);
    await cluster.run(1_500);
    await worker.stop();
    expect(await settle(crema.stream(deadLetters, { codec: "json" }).slice())).toMatchObject([
      { fields: { job: 0, error: "down" } },
    ]);
    expect([await worker.counts(), await settle(jobs.length())]).toEqual([NONE, 0]);
    expect(worker.errors.map(({ code }) => code)).toEqual(Array(4).fill("CREMA_JOB_FAILED"));
  });

  test("a job that cannot move stays pending, until a worker with other limits starts", async () => {
    const jobs = await queue(1);
    await settle(crema.put("no stream", "text"));
    for (const deadLetters of [undefined, "no stream"]) {
      const worker = start(jobs, "one", (job) => job.retry({ delayMs: 50 }), {
        deliveriesMax: 2,
        deadLetters,
      });
      await cluster.run(1_000);
      await worker.stop();
      expect([worker.runs.length, await worker.counts()]).toEqual([
        deadLetters ? 0 : 2,
        { ...NONE, dead: 1 },
      ]);
    }
    const patient = start(jobs, "two", () => {}, { deliveriesMax: 3 });
    await cluster.run(500);
    await patient.stop();
    expect([patient.runs, await patient.counts()]).toEqual([["0,3"], NONE]);
  });

  test("a guarded effect happens once, and not after a take-over", async () => {
    const jobs = await queue(1);
    const credit = crema.namespace(`${jobs.key}-credit`);
    const pay = (job) =>
      crema.transaction([job.ifHeld, job.operations.acknowledge(), credit.operations.increment("ann", 10)]);
    const take = async (name) => {
      for await (const job of jobs.group("all", name, { takeOverMs: 500 })) return job;
    };
    const [early, late] = [await settle(take("one")), await settle(take("two"))];
    expect([await settle(pay(early)), await settle(pay(late)), await settle(pay(late))]).toEqual([
      null,
      [true, true, 10],
      null,
    ]);
  });
});

describe("a group", async () => {
  const { cluster, client, settle, crema, member, ask, queue, start, pause } = await open(1);

  test("gives each job to one of the loops that share a name, and outlives its stream", async () => {
    const jobs = await queue(8);
    const workers = [];
    for (let at = 0; at < 4; at++) {
      workers.push(start(jobs, "same", () => pause(4_000)));
      await cluster.run(100);
    }
    await cluster.run(12_000);
    await settle(crema.delete(jobs.key));
    await cluster.run(40_000);
    expect(await settle(crema.contains(jobs.key))).toBe(false);
    await settle(jobs.add({ job: 8 }));
    await cluster.run(200);
    expect(workers.flatMap(({ runs }) => runs).sort()).toEqual(
      Array.from({ length: 9 }, (_, job) => `${job},1`),
    );
    for (const worker of workers) await worker.stop();
  });

  test.each([1, 4])("shares %i slots between retries and new jobs", async (concurrency) => {
    const jobs = await queue(26);
    const handle = (job) =>
      job.fields.job < 6 ? pause(400).then(() => job.retry({ delayMs: 0 })) : undefined;
    const worker = start(jobs, "one", handle, { concurrency });
    await cluster.run(15_000 / concurrency);
    await worker.stop();
    expect(await worker.counts()).toEqual({ ...NONE, waiting: 6 });
  });

  test("wakes an idle worker for the retry of one that has stopped", async () => {
    const jobs = await queue(1);
    const first = start(jobs, "one", () => pause(300).then(fail));
    await cluster.run(100);
    const second = start(member.stream(jobs.key), "two", () => {});
    await first.stop();
    await cluster.run(1_200);
    expect(second.runs).toEqual(["0,2"]);
    await second.stop();
  });

  test("takes over many large jobs in parts, runs suspects singly, and forgets their consumer", async () => {
    const jobs = await queue(0);
    await ask("xgroup", "CREATE", jobs.key, "all", "0", "MKSTREAM");
    for (let job = 0; job < 30; job++) {
      const id = await settle(member.stream(jobs.key).add({ job, text: "x".repeat(1_000_000) }));
      await ask(
        "xclaim",
        jobs.key,
        "all",
        "gone",
        "0",
        id,
        "FORCE",
        "JUSTID",
        "LASTID",
        id,
        "RETRYCOUNT",
        job < 27 ? "1" : "2",
      );
    }
    let [suspects, suspectsMax] = [0, 0];
    const handle = async ({ deliveries }) => {
      if (deliveries < 3) return;
      suspectsMax = Math.max(suspectsMax, ++suspects);
      await pause(100);
      suspects--;
    };
    const worker = start(member.stream(jobs.key), "one", handle, {
      concurrency: 100,
      takeOverMs: 1_000,
      removeAcknowledged: true,
    });
    await cluster.run(5_000);
    expect([worker.runs.length, suspectsMax, await ask("xinfo", "CONSUMERS", jobs.key, "all")]).toEqual([
      30,
      1,
      [],
    ]);
    await worker.stop();
  });

  test("keeps its counts right for thousands of abandoned jobs", async () => {
    const jobs = await queue(2_500);
    await ask("xgroup", "CREATE", jobs.key, "all", "0");
    await ask("xreadgroup", "GROUP", "all", "gone", "STREAMS", jobs.key, ">");
    const handle = (job) => (job.fields.job % 2 === 0 ? job.retry({ delayMs: 600_000 }) : undefined);
    const worker = start(jobs, "one", handle, { concurrency: 1_000, takeOverMs: 1_000 });
    expect(await worker.counts()).toEqual({ ...NONE, running: 2_500 });
    await cluster.run(3_000);
    await worker.stop();
    expect(await worker.counts()).toEqual({ ...NONE, delayed: 1_250 });
    expect((await ask("xpending", jobs.key, "all"))[0]).toBe(1_250);
  });

  test("validates by the schema, and sets aside what fails it", async () => {
    const jobs = await queue(1, { schema: z.object({ job: z.number(), tries: z.number().default(3) }) });
    await expect(jobs.add({ job: "one" })).rejects.toThrow(TypeError);
    await settle(crema.stream(jobs.key).add({ job: "two", error: "own" }));
    const seen = [];
    const worker = start(jobs, "one", ({ fields }) => seen.push(fields), { deadLetters: "unreadable" });
    await cluster.run(500);
    await worker.stop();
    expect(seen).toEqual([{ job: 0, tries: 3 }]);
    expect(await settle(crema.stream("unreadable").slice())).toMatchObject([
      { fields: { job: "two", error: "own", _error: expect.stringContaining("schema") } },
    ]);
  });

  test("gets its prefetched jobs back when a client closes", async () => {
    const jobs = await queue(5);
    const worker = start(jobs, "one", () => pause(5_000), { prefetch: 5 });
    worker.ended.catch(() => {});
    await cluster.run(200);
    await settle(client.close());
    expect(await settle(member.stream(jobs.key).group("all", "two").counts())).toEqual({
      ...NONE,
      waiting: 4,
      running: 1,
    });
    await expect(settle(worker.ended)).rejects.toMatchObject({ code: "CREMA_CLOSED" });
  });
});

test("before cluster version 10 a loop takes, retries and acknowledges, and run is refused", async () => {
  const { settle, queue, start, pause, ask } = await open(1, 9);
  const jobs = await queue(2);
  await expect(settle(start(jobs, "one", () => {}).ended)).rejects.toMatchObject({
    code: "CREMA_UPGRADE_REQUIRED",
  });
  const runs = [];
  const loop = async () => {
    for await (const { fields, deliveries, acknowledge } of jobs.group("all", "one", { takeOverMs: 600 })) {
      runs.push(`${fields.job},${deliveries}`);
      await pause(1_000);
      if (runs.length > 1) await acknowledge();
      if (runs.length === 3) break;
    }
  };
  await settle(loop());
  expect([runs.sort(), (await ask("xpending", jobs.key, "all"))[0]]).toEqual([["0,1", "0,2", "1,1"], 0]);
});
