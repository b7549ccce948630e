// Bee-Queue, which finds its node again at the same address.
import Queue from "bee-queue";
import { hosts } from "../nodes.mjs";
import { untilAllDone, work } from "./jobs.mjs";

const retry = { retry_strategy: () => 500 };
const [queue, worker] = hosts.map(
  (host) => new Queue("kills", { redis: { ...host, ...retry }, stallInterval: 5_000, storeJobs: false }),
);
for (const each of [queue, worker]) each.on("error", () => {});
worker.process(20, (job) => work(job.data.number));
worker.checkStalledJobs(5_000);
await untilAllDone(async (numbers) => {
  for (const number of numbers) await queue.createJob({ number }).setId(`job-${number}`).save();
});
