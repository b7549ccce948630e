/** Nodes and read replicas in this process, on real sockets. Everything closes when the test ends. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { CremaNode, CremaReplica } from "../../../src/index.ts";
import { RespClient, RespError } from "../../support/resp-client.ts";

export async function openNode(options = {}, untilReady = true): Promise<CremaNode> {
  const node = await CremaNode.open({ port: 0, respPort: 0, httpPort: 0, shards: 4, ...options });
  onTestFinished(() => node.terminate());
  if (untilReady) await node.waitUntilReady();
  return node;
}

export async function openReplica(source: CremaNode, options = {}, hooks = {}): Promise<CremaReplica> {
  const given = { replicaOf: [source.clusterAddress], respPort: 0, httpPort: 0, ...options };
  const replica = await CremaReplica.open(given, hooks);
  onTestFinished(() => replica.close());
  return replica;
}

/** Returns a function that sends a command, given as words, and returns an error as `-` and its text. */
export async function redisOf({ respAddress }: CremaNode | CremaReplica) {
  const client = await RespClient.open(respAddress.port);
  onTestFinished(() => client.close());
  return async (words: string, ...more: string[]) => {
    const reply = await client.send(...words.split(" "), ...more);
    return reply instanceof RespError ? `-${reply.message}` : reply;
  };
}

export function http({ httpAddress }: CremaNode | CremaReplica, path: string, init = {}): Promise<Response> {
  return fetch(`http://127.0.0.1:${httpAddress.port}${path}`, init);
}

export function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "crema-replica-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}
