/**
 * The subscribers or watches of a workload. They run in a thread of their own, because the senders would otherwise take their time. A
 * receiver that has fallen behind begins again, and its gap counts as missing deliveries.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parentPort, workerData } from "node:worker_threads";
import { CountingClient } from "../load/counting-client.ts";
import { request } from "../load/resp-batches.ts";
import { connectClient } from "./senders.ts";

const CLIENTS = 20;
const RESUBSCRIBE_MS = 100;

/** `counts` is shared with the generator, and holds the deliveries and the restarts. */
const { via, nodes, receivers, counts } = workerData;
const delivered = () => counts[0]++;
const again = (begin: () => Promise<unknown>) => {
  counts[1]++;
  return sleep(RESUBSCRIBE_MS).then(begin);
};

function subscribe(at: number): Promise<void> {
  const connection = Object.assign(new CountingClient(nodes.ports[at % nodes.ports.length]), {
    onPush: delivered,
  });
  void connection.closed.then(() => again(() => subscribe(at)));
  return connection
    .send({ parts: [request("SUBSCRIBE", receivers.channel)], replies: 1 })
    .catch(() => connection.close());
}

function receive(crema): Promise<void> {
  const stream =
    receivers.channel === undefined ? crema.watch(receivers.prefix) : crema.subscribe(receivers.channel);
  const read = async (): Promise<void> => {
    for await (const _ of stream) delivered();
  };
  read().catch(() => again(() => receive(crema)));
  return stream.started;
}

const clients = [];
for (let at = 0; at < receivers.count; at++) {
  if (via === "redis") await subscribe(at);
  else {
    clients[at % CLIENTS] ??= await connectClient(nodes, at);
    await receive(clients[at % CLIENTS]);
  }
}
parentPort.postMessage("started");
