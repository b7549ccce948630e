/** The clients of each interface. They are spread over all nodes, and replace a connection that has closed. */
import { once } from "node:events";
import { Agent, request as httpRequest } from "node:http";
import { resolve } from "node:path";
import { finished } from "node:stream/promises";
import { pathToFileURL } from "node:url";
import { CountingClient, TIMEOUT_MS } from "../load/counting-client.ts";
import type { Interface, Workload } from "./workloads.ts";

/** Further Redis callers share these connections as pipelines. */
const REDIS_CONNECTIONS_MAX = 500;
/** HTTP has no pipelines, so further callers are left out. */
const HTTP_CONNECTIONS_MAX = 2_000;
const CLIENTS = 20;
/** Opening a `CremaClient` costs its own process more than the nodes, so more of them would only overload the generator. */
const CONNECTING_CLIENTS_MAX = 200;

export interface Ports {
  readonly ports: readonly number[];
  readonly httpPorts: readonly number[];
  readonly clusterPorts: readonly number[];
}

export interface Sender {
  readonly callersMax: number;
  /** Makes one attempt at request `number`. */
  send(caller: number, number: number): Promise<unknown>;
}

/** Connects a `CremaClient` of the built package, through the node that `at` selects. */
export async function connectClient({ clusterPorts }: Ports, at: number) {
  const { CremaClient } = await import(pathToFileURL(resolve("lib/client.js")).href);
  return CremaClient.connect({ nodes: [`127.0.0.1:${clusterPorts[at % clusterPorts.length]}`] });
}

/** Each opens the clients of a workload. */
export const SENDERS: Record<Interface, (workload: Workload, nodes: Ports) => Promise<Sender>> = {
  async redis({ redis, reconnects, callersMax }, { ports }) {
    const open = (at: number) => new CountingClient(ports[at % ports.length]);
    const connections: CountingClient[] = [];
    const send = (caller: number, number: number) => {
      if (reconnects) {
        const connection = open(number);
        return connection.send(redis(number)).finally(() => connection.close());
      }
      const at = caller % REDIS_CONNECTIONS_MAX;
      if (connections[at]?.isClosed !== false) connections[at] = open(at);
      return connections[at].send(redis(number));
    };
    return { callersMax, send };
  },

  async http({ http, reconnects, callersMax }, { httpPorts }) {
    const agent = new Agent({ keepAlive: !reconnects, maxFreeSockets: HTTP_CONNECTIONS_MAX });
    const send = async (caller: number, number: number) => {
      const [method, path, body] = http(number);
      const sent = httpRequest({
        host: "127.0.0.1",
        port: httpPorts[caller % httpPorts.length],
        method,
        path,
        agent,
      });
      const timer = setTimeout(() => sent.destroy(new Error("timeout")), TIMEOUT_MS);
      try {
        const [response] = await once(sent.end(body), "response");
        sent.on("error", (error) => response.destroy(error));
        await finished(response.resume());
        if (response.statusCode >= 300) throw new Error(`HTTP ${response.statusCode}`);
      } finally {
        clearTimeout(timer);
      }
    };
    return { callersMax: reconnects ? callersMax : Math.min(callersMax, HTTP_CONNECTIONS_MAX), send };
  },

  async client({ client, reconnects, callersMax }, nodes) {
    if (reconnects) {
      const send = async (caller: number, number: number) => {
        const crema = await connectClient(nodes, caller);
        await client(crema, number).finally(() => crema.close());
      };
      return { callersMax: CONNECTING_CLIENTS_MAX, send };
    }
    const clients = await Promise.all(Array.from({ length: CLIENTS }, (_, at) => connectClient(nodes, at)));
    return { callersMax, send: (caller, number) => client(clients[caller % CLIENTS], number) };
  },
};
