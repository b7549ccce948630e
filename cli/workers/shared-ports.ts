/** Chooses the ports that the workers of a machine share, where the options ask for any free port. */
import cluster from "node:cluster";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { DEFAULT_NODE_OPTIONS, type NodeOptions } from "../../src/foundation/config/options.ts";

const SHARED_PORTS = ["respPort", "httpPort", "changesPort", "sentinelPort"] as const;

/** Replaces each shared port 0 by a free port, so that all workers name the same, also after a restart. */
export async function reserveSharedPorts(options: Partial<NodeOptions>): Promise<Partial<NodeOptions>> {
  const chosen: Record<string, number> = {};
  for (const name of SHARED_PORTS)
    if (options[name] === 0) chosen[name] = await reservePort(options.host ?? DEFAULT_NODE_OPTIONS.host);
  return { ...options, ...chosen };
}

/**
 * A worker takes seconds to start, and the system would meanwhile give an unbound port to another socket. So the port stays bound
 * until the message on which `node:cluster` binds it in this process. That message is no documented interface; tests run it on
 * every supported version of Node.js.
 */
async function reservePort(host: string): Promise<number> {
  const placeholder = createServer((socket) => socket.destroy()).listen({ host, port: 0 });
  await once(placeholder, "listening");
  const { port } = placeholder.address() as AddressInfo;
  cluster.on("fork", (worker) =>
    worker.process.prependListener("internalMessage", (message: { readonly port?: unknown }) => {
      if (message.port === port && placeholder.listening) placeholder.close();
    }),
  );
  return port;
}
