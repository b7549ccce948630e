// Jobs with retries and delays, put in and worked off through different nodes.
import { deepEqual } from "node:assert/strict";
import Queue from "bull";
import { hosts } from "./nodes.mjs";

const [producer, worker] = hosts.map((redis) => new Queue("mails", { redis }));
const done = [];
worker.process(async (job) => {
  if (job.data.flaky && job.attemptsMade === 0) throw new Error("once");
  done.push(job.data.to);
  return job.data.to.length;
});

const jobs = await producer.addBulk([
  { data: { to: "ann" } },
  { data: { to: "ben", flaky: true }, opts: { attempts: 2 } },
  { data: { to: "cleo" }, opts: { delay: 200 } },
]);
deepEqual(await Promise.all(jobs.map((job) => job.finished())), [3, 3, 4]);
deepEqual(done.sort(), ["ann", "ben", "cleo"]);
await Promise.all([producer.close(), worker.close()]);
process.exit(0);
