// Bull, whose clients find their nodes again at the same addresses.
import Queue from "bull";
import { hosts } from "../nodes.mjs";
import { untilAllDone, work } from "./jobs.mjs";

const patient = { maxRetriesPerRequest: null, enableReadyCheck: false };
const [queue, worker] = hosts.map(
  (host) =>
    new Queue("bull", {
      redis: { ...host, ...patient },
      settings: { stalledInterval: 5_000 },
    }),
);
for (const each of [queue, worker]) each.on("error", () => {});
worker.on("failed", (job, error) => console.error(`job ${job?.id} failed: ${error.message}`));
if (process.env.TRACE) worker.on("stalled", (job) => console.error(`job ${job?.id} stalled`));
worker.process(20, (job) => work(job.data.number));
// The same id again is the same job.
await untilAllDone((numbers) =>
  queue.addBulk(numbers.map((number) => ({ data: { number }, opts: { jobId: `job-${number}` } }))),
);
