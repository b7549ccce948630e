/**
 * Opens a node that forms one cluster with the other instances of this program on this machine.
 *
 * During a reload, an instance and its replacement run together under the same instance number, so that number cannot choose the port.
 * Each process takes the first free port of a range instead, and finds the others there.
 */
import { once } from "node:events";
import { connect } from "node:net";
import { CremaNode } from "crema-node";

/** At least twice the number of instances. */
const PORT_COUNT = 8;

/** `options` and `hooks` are those of `CremaNode.open`. `options.port` and `options.httpPort` are the first ports of their ranges. */
export async function openLocalMember(options, hooks) {
  const range = Array.from({ length: PORT_COUNT }, (_, at) => ({
    host: options.host,
    port: options.port + at,
  }));
  const instances = {
    name: "local instances",
    async list() {
      const isOpen = await Promise.all(range.map(acceptsConnections));
      return range.filter((_, at) => isOpen[at]);
    },
  };
  for (const { port } of range) {
    const httpPort = options.httpPort && options.httpPort + port - options.port;
    try {
      // PM2 starts the second instance only when the first is ready, so the first must be able to found the cluster alone.
      // A node listens before it lists the others. Of two that start together, at least one therefore sees the other.
      return await CremaNode.open(
        { ...options, port, httpPort, seeds: [instances], bootstrapExpect: 1 },
        hooks,
      );
    } catch (error) {
      if (error.code !== "CREMA_ADDRESS_IN_USE") throw error;
    }
  }
  throw new Error(`all ${PORT_COUNT} ports from ${options.port} are in use`);
}

/** Only a refusal shows that no instance is there. */
async function acceptsConnections(address) {
  const socket = connect(address);
  try {
    await once(socket, "connect");
    return true;
  } catch (error) {
    return error.code !== "ECONNREFUSED";
  } finally {
    socket.destroy();
  }
}
