// Jobs with retries and progress, put in and worked off through different nodes.
import { deepEqual, equal } from "node:assert/strict";
import Queue from "bee-queue";
import { hosts } from "./nodes.mjs";

const [producer, worker] = hosts.map((redis) => new Queue("jobs", { redis, activateDelayedJobs: true }));
let tries = 0;
worker.process(2, async ({ data: { numbers, flaky } }) => {
  if (flaky && tries++ === 0) throw new Error("once");
  return numbers.reduce((sum, number) => sum + number);
});

const result = async (job) => {
  const ended = new Promise((resolve) => job.on("succeeded", resolve));
  await job.save();
  return await ended;
};
await producer.ready();
const later = producer.createJob({ numbers: [4, 5] }).delayUntil(Date.now() + 200);
const flaky = producer.createJob({ numbers: [7], flaky: true }).retries(1);
deepEqual(
  await Promise.all([producer.createJob({ numbers: [1, 2, 3] }), later, flaky].map(result)),
  [6, 9, 7],
);
equal((await producer.checkHealth()).succeeded, 3);
await Promise.all([producer.close(), worker.close()]);
process.exit(0);
