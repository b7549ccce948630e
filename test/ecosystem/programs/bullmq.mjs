// Jobs with priorities, delays, retries and children, put in and worked off through different nodes.
import { deepEqual, equal } from "node:assert/strict";
import { FlowProducer, Queue, QueueEvents, Worker } from "bullmq";
import { hosts } from "./nodes.mjs";

const [one, two, three] = hosts.map((host) => ({
  connection: { ...host, maxRetriesPerRequest: null },
}));
const queue = new Queue("mails", one);
// From the first event on: by itself it begins with what comes after its first answer, and would miss what is quicker.
const events = new QueueEvents("mails", { ...three, lastEventId: "0-0" });
await events.waitUntilReady();

const done = [];
const worker = new Worker(
  "mails",
  async (job) => {
    if (job.name === "flaky" && job.attemptsMade === 0) throw new Error("once");
    done.push(job.name);
    return { sent: job.data.to ?? null };
  },
  { ...two, autorun: false },
);

await queue.addBulk([
  { name: "last", data: {}, opts: { priority: 9 } },
  { name: "first", data: { to: "ann" }, opts: { priority: 1 } },
]);
const running = worker.run();
const flaky = await queue.add(
  "flaky",
  { to: "ben" },
  { attempts: 2, backoff: { type: "fixed", delay: 100 } },
);
deepEqual(await flaky.waitUntilFinished(events), { sent: "ben" });
const later = await queue.add("later", {}, { delay: 200 });
await later.waitUntilFinished(events);
equal(done[0], "first");
deepEqual(done.sort(), ["first", "flaky", "last", "later"]);

const flow = await new FlowProducer(three).add({
  name: "parent",
  queueName: "mails",
  children: [{ name: "child", queueName: "mails", data: { to: "cleo" } }],
});
await flow.job.waitUntilFinished(events);
deepEqual(Object.values(await flow.job.getChildrenValues()), [{ sent: "cleo" }]);
equal((await queue.getJobCounts("completed")).completed, 6);

await queue.upsertJobScheduler("often", { every: 100 }, { name: "tick" });
await new Promise((resolve) => worker.on("completed", (job) => job.name === "tick" && resolve()));
await queue.removeJobScheduler("often");
await worker.close();
await running;
await queue.obliterate({ force: true });
process.exit(0);
