/**
 * Load as a program makes it: tasks that each await one call after the other, through the client of the product, ioredis or HTTP.
 */
import { once } from "node:events";
import { Agent, request } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { pathToFileURL } from "node:url";
import { Redis } from "ioredis";
import { KEY_COUNT, keyText, type LibraryWork, scattered, valueText } from "../job.ts";
import type { Tally } from "../tally.ts";
import type { Load } from "./load.ts";

/** What all libraries can do. */
interface Library {
  get(key: string): Promise<string | null>;
  set(key: string, value: string): Promise<unknown>;
  close(): void;
}

const OPENERS = { crema: openClient, ioredis: openRedis, http: openHttp };

export class LibraryLoad implements Load {
  readonly finished: Promise<void>;
  readonly #work: LibraryWork;
  readonly #tally: Tally;
  #library: Library | null = null;
  #next = 0;
  #stopping = false;

  constructor(work: LibraryWork, ports: readonly number[], tally: Tally) {
    this.#work = work;
    this.#tally = tally;
    this.finished = this.#run(ports);
  }

  stop(): void {
    this.#stopping = true;
  }

  destroy(): void {
    this.#stopping = true;
    this.#library?.close();
  }

  async #run(ports: readonly number[]): Promise<void> {
    const library = await OPENERS[this.#work.library](ports);
    this.#library = library;
    await Promise.all(Array.from({ length: this.#work.tasks }, () => this.#goOn(library)));
  }

  async #goOn(library: Library): Promise<void> {
    while (!this.#stopping) {
      const number = scattered(this.#next++ % KEY_COUNT);
      const beganMs = performance.now();
      if (this.#work.command === "SET") await library.set(keyText(number), valueText(number));
      else if ((await library.get(keyText(number))) === null)
        throw new Error(`${keyText(number)} was stored and is not found`);
      this.#tally.succeeded(performance.now() - beganMs, 1);
    }
  }
}

/** Of the built package, as a program would import it. `ports`: of the cluster. */
async function openClient(ports: readonly number[]): Promise<Library> {
  const url = pathToFileURL(join(process.cwd(), "lib/client.js")).href;
  const { CremaClient }: typeof import("../../../src/client-index.ts") = await import(url);
  const client = await CremaClient.connect({ nodes: ports.map((port) => `127.0.0.1:${port}`) });
  return {
    get: (key) => client.consistentGet(key),
    set: (key, value) => client.put(key, value),
    close: () => void client.close(),
  };
}

/** Sends requests to the nodes in turn, over connections that stay open. */
async function openHttp(ports: readonly number[]): Promise<Library> {
  const agent = new Agent({ keepAlive: true });
  let next = 0;
  const send = async (method: string, key: string, value?: string): Promise<string> => {
    const port = ports[next++ % ports.length];
    const sent = request({ agent, host: "127.0.0.1", port, method, path: `/kv/${key}` });
    const [response] = await once(sent.end(value), "response");
    const body = await text(response);
    if (response.statusCode >= 300) throw new Error(`${method} ${key}: ${response.statusCode} ${body}`);
    return body;
  };
  return {
    get: (key) => send("GET", key),
    set: (key, value) => send("PUT", key, value),
    close: () => agent.destroy(),
  };
}

/** One connection to each node, which take turns. */
async function openRedis(ports: readonly number[]): Promise<Library> {
  const connections = ports.map((port) => new Redis({ host: "127.0.0.1", port, lazyConnect: true }));
  await Promise.all(connections.map((connection) => connection.connect()));
  let next = 0;
  const one = (): Redis => connections[next++ % connections.length] as Redis;
  return {
    get: (key) => one().get(key),
    set: (key, value) => one().set(key, value),
    close: () => {
      for (const connection of connections) connection.disconnect();
    },
  };
}
