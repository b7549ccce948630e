/** Three flat nodes as a cluster. @see ../flat/flat-node.ts */
import { freePorts } from "../../support/free-ports.ts";
import { NODES, READY_LINE } from "../flat/parts.ts";
import { waitUntil } from "../wait-until.ts";
import type { Cluster } from "./cluster.ts";
import { ServerProcess } from "./server-process.ts";

const PROGRAM = new URL("../flat/node-main.js", import.meta.url).pathname;
const COUNTING = ["--import", new URL("./count-calls.js", import.meta.url).href];
const READY_WITHIN_MS = 60_000;

export interface FlatCluster extends Cluster {
  readonly servers: readonly ServerProcess[];
}

/** Starts nodes with the first `parts` parts. Node 0 leads shard 0. */
export async function startFlat(parts: number, countsCalls = false): Promise<FlatCluster> {
  const linkPorts = [...(await freePorts(2 * NODES))];
  const ports = linkPorts.splice(0, NODES);
  const servers = ports.map((port, self) => {
    const peers = ports.map((_, other) =>
      other === self ? "self" : `${other > self ? "listen" : "dial"}:${linkPorts[self + other - 1]}`,
    );
    const argv = [...(countsCalls ? COUNTING : []), PROGRAM, String(parts), String(port), ...peers];
    return new ServerProcess(`flat node ${self}`, process.execPath, argv, { channel: true });
  });
  const expectRunning = () => servers.forEach((server) => void server.expectRunning());
  await waitUntil("the flat nodes are ready", READY_WITHIN_MS, () => {
    expectRunning();
    return servers.find(({ lines }) => !lines.includes(READY_LINE))?.label ?? null;
  });
  const close = async () => void (await Promise.all(servers.map((server) => server.kill())));
  return { servers, ports, pids: servers.map(({ pid }) => pid), inside: null, expectRunning, close };
}
