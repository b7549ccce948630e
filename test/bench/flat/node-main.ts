/**
 * A flat node as a program: `node-main PARTS CLIENT_PORT PEER...`. For each node in order, PEER is `self`, `listen:PORT` or `dial:PORT`.
 * The process prints a line when it is ready, and ends with its parent.
 */
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { loadKeyHash } from "../../../src/foundation/sharding/key-hash.ts";
import { waitUntil } from "../wait-until.ts";
import { FlatNode } from "./flat-node.ts";
import { firstParts, READY_LINE } from "./parts.ts";

const HOST = "127.0.0.1";
const READY_WITHIN_MS = 60_000;
const SERVER_OPTIONS = { noDelay: true, pauseOnConnect: true };

process.on("disconnect", () => process.exit());
const [parts, clientPort, ...peers] = process.argv.slice(2);
const { modulo } = await loadKeyHash();
const node = new FlatNode(await Promise.all(peers.map(socketOf)), firstParts(Number(parts)), modulo);
await waitUntil("all shards have leaders", READY_WITHIN_MS, () => (node.isReady ? null : "no leader"));
createServer(SERVER_OPTIONS, (socket) => node.serve(socket)).listen(Number(clientPort), HOST, () =>
  console.log(READY_LINE),
);

/** Returns a socket that has not begun to read. */
async function socketOf(peer: string): Promise<Socket | null> {
  if (peer === "self") return null;
  const port = Number(peer.split(":")[1]);
  if (peer.startsWith("listen"))
    return (await once(createServer(SERVER_OPTIONS).listen(port, HOST), "connection"))[0];
  let socket: Socket | null = null;
  await waitUntil(`port ${port} is open`, READY_WITHIN_MS, () => {
    socket = connect({ host: HOST, port, noDelay: true }).pause();
    return once(socket, "connect").then(() => null, String);
  });
  return socket;
}
