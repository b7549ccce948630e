/**
 * A shop writes each order together with its job, and workers credit the customers. Three of the workers are killed in mid-job, and the totals
 * are still exact. The workers are this same file in processes of their own.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { CremaNode } from "crema-node";
import { CremaClient } from "crema-node/client";

interface Order {
  readonly customer: string;
  readonly cents: number;
}

const ORDERS = 200;
const CUSTOMERS = ["ann", "ben"];

const { SHOP_NODE } = process.env;
await (SHOP_NODE === undefined ? runShop() : runWorker(SHOP_NODE));

async function runWorker(address: string): Promise<void> {
  const crema = await CremaClient.connect({ nodes: [address] });
  const [orders, credit] = [crema.namespace<Order>("order"), crema.namespace<number>("credit")];
  const stop = new AbortController();
  process.once("disconnect", () => stop.abort());
  const options = {
    takeOverMs: 1_000,
    deliveriesMax: 10,
    deadLetters: "outbox:dead",
    removeAcknowledged: true,
  };
  const workers = crema.stream<{ id: number }>("outbox").group("credit", `worker-${process.pid}`, options);
  await workers.run(
    async (job) => {
      if (process.connected) process.send?.("working");
      const order = await orders.consistentGet(job.fields.id);
      if (order === null) throw new Error(`order ${job.fields.id} is missing`);
      // A job may run twice, but only its current holder gets past the guard.
      await crema.transaction([
        job.ifHeld,
        job.operations.acknowledge(),
        credit.operations.increment(order.customer, order.cents),
      ]);
    },
    { concurrency: 8, signal: stop.signal },
  );
  await crema.close();
}

async function runShop(): Promise<void> {
  const node = await CremaNode.open({ preset: "cache", port: 0, maxMemoryBytes: 64 * 2 ** 20 });
  const [orders, outbox] = [node.namespace<Order>("order"), node.stream<{ id: number }>("outbox")];
  for (let id = 1; id <= ORDERS; id++) {
    const order = { customer: id % 2 === 0 ? "ann" : "ben", cents: id };
    await node.transaction([orders.operations.put(id, order), outbox.operations.add({ id })]);
  }

  const startWorker = () =>
    spawn(process.execPath, [import.meta.filename], {
      env: { ...process.env, SHOP_NODE: `${node.clusterAddress.host}:${node.clusterAddress.port}` },
      stdio: ["ignore", "inherit", "inherit", "ipc"],
    });
  for (let kills = 0; kills < 3; kills++) {
    const victim = startWorker();
    await once(victim, "message");
    victim.kill("SIGKILL");
    await once(victim, "exit");
  }
  const survivor = startWorker();
  while ((await outbox.length()) > 0) await sleep(100);
  survivor.disconnect();
  await once(survivor, "exit");

  for (const customer of CUSTOMERS)
    console.log(`${customer}:`, await node.namespace<number>("credit").consistentGet(customer));
  console.log("dead letters:", await node.stream("outbox:dead").length());
  await node.leave();
}
