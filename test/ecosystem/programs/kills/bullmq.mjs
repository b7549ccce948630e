// BullMQ, connected to all nodes as to a cluster of Redis.
import { Queue, Worker } from "bullmq";
import { Cluster } from "ioredis";
import { hosts } from "../nodes.mjs";
import { untilAllDone, work } from "./jobs.mjs";

const connect = () => {
  const cluster = new Cluster(hosts, { redisOptions: { maxRetriesPerRequest: null } });
  cluster.on("error", () => {});
  return cluster;
};
const prefix = "{bull}";
const queue = new Queue("bullmq", { connection: connect(), prefix });
const worker = new Worker("bullmq", (job) => work(job.data), {
  connection: connect(),
  prefix,
  concurrency: 20,
  stalledInterval: 5_000,
});
for (const each of [queue, worker]) each.on("error", () => {});
worker.on("failed", (job, error) => console.error(`job ${job?.id} failed: ${error.message}`));
// The same id again is the same job.
await untilAllDone((numbers) =>
  queue.addBulk(numbers.map((data) => ({ name: "job", data, opts: { jobId: `job-${data}` } }))),
);
