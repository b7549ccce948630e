// Jobs with a plugin against doubles, and delayed ones, for a worker and a scheduler at other nodes.
import { deepEqual } from "node:assert/strict";
import { Queue, Scheduler, Worker } from "node-resque";
import { hosts } from "./nodes.mjs";

const [one, two, three] = hosts.map((host) => ({
  connection: { pkg: "ioredis", ...host, database: 0 },
}));
const done = [];
const jobs = {
  add: {
    plugins: ["QueueLock"],
    perform: async (left, right) => {
      done.push(left + right);
    },
  },
};
const queue = new Queue(one, jobs);
const worker = new Worker({ ...two, queues: ["math"], timeout: 50 }, jobs);
const scheduler = new Scheduler({ ...three, timeout: 50 });
await Promise.all([queue.connect(), worker.connect(), scheduler.connect()]);

await queue.enqueue("math", "add", [1, 2]);
await queue.enqueue("math", "add", [1, 2]); // Refused by the lock.
await queue.enqueueIn(100, "math", "add", [3, 4]);
const both = new Promise((resolve) => worker.on("success", () => done.length === 2 && resolve()));
await Promise.all([worker.start(), scheduler.start()]);
await both;
deepEqual(done, [3, 7]);
deepEqual((await queue.stats()).processed, "2");
await Promise.all([worker.end(), scheduler.end()]);
await queue.end();
process.exit(0);
