/**
 * `npm run bench -- worker-designs`: the measurements behind decision 0063, on bare echo servers.
 */
import cluster from "node:cluster";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";

const WORKERS = 4;
const POOL = 8;
const POOLS = 400;
const ROUND_TRIPS = 20_000;
const HOST = "127.0.0.1";

const cpuUs = () => process.cpuUsage().user + process.cpuUsage().system;

if (cluster.isWorker) {
  const { greets, ...listen } = JSON.parse(process.env.LISTEN);
  const serve = (socket) =>
    greets ? socket.write(`${cluster.worker.id}`) : socket.on("data", (bytes) => socket.write(bytes));
  createServer({ noDelay: true }, (socket) => serve(socket.on("error", () => {})))
    .on("error", ({ code }) => process.send(code))
    .listen(listen, () => process.send("listening"));
  process.on("message", () => process.send(cpuUs()));
} else if (process.argv[2] === "link") {
  await compareLinks();
} else if (process.argv[2] !== undefined) {
  await sharePort(process.argv[2]);
} else {
  // The scheduling policy is fixed for the life of a process.
  const { execFileSync } = await import("node:child_process");
  for (const part of ["round-robin", "shared-socket", "SO_REUSEPORT", "link"])
    execFileSync(process.execPath, [process.argv[1], part], { stdio: "inherit" });
}

async function start(count, listen) {
  const workers = Array.from({ length: count }, () => cluster.fork({ LISTEN: JSON.stringify(listen) }));
  const said = await Promise.all(workers.map(async (worker) => (await once(worker, "message"))[0]));
  const usedUs = async () => {
    const used = await Promise.all(workers.map((worker) => worker.send("") && once(worker, "message")));
    return used.reduce((sum, [us]) => sum + us, cpuUs());
  };
  const stop = () => Promise.all(workers.map((worker) => worker.process.kill() && once(worker, "exit")));
  return { failure: said.find((text) => text !== "listening"), usedUs, stop };
}

async function freePort() {
  const server = createServer().listen(0, HOST);
  await once(server, "listening");
  const { port } = server.address();
  await once(server.close(), "close");
  return port;
}

/** Opens pools of connections, one connection after the other, and counts those of the busiest worker. */
async function sharePort(way) {
  cluster.schedulingPolicy = way === "round-robin" ? cluster.SCHED_RR : cluster.SCHED_NONE;
  const address = { host: HOST, port: await freePort() };
  const own = way === "SO_REUSEPORT" ? { reusePort: true, exclusive: true } : {};
  const { failure, usedUs, stop } = await start(WORKERS, { ...address, ...own, greets: true });
  if (failure !== undefined) {
    console.log(`${way}: not available (${failure}) on Node.js ${process.versions.node}`);
    return stop();
  }
  const beforeUs = await usedUs();
  let busiest = 0;
  for (let pool = 0; pool < POOLS; pool++) {
    const counts = new Map();
    for (let count = 0; count < POOL; count++) {
      const socket = connect(address);
      const worker = String((await once(socket, "data"))[0]);
      counts.set(worker, (counts.get(worker) ?? 0) + 1);
      socket.resetAndDestroy();
    }
    busiest += Math.max(...counts.values());
  }
  const eachUs = ((await usedUs()) - beforeUs) / (POOLS * POOL);
  console.log(
    `${way}: the busiest of ${WORKERS} workers has ${(busiest / POOLS).toFixed(1)} of ${POOL} connections; ${eachUs.toFixed(0)} µs per connection`,
  );
  return stop();
}

async function compareLinks() {
  const folder = mkdtempSync(join(tmpdir(), "crema-link-"));
  const links = {
    "loopback TCP": { host: HOST, port: await freePort() },
    "Unix socket": { path: join(folder, "link") },
  };
  for (const [name, address] of Object.entries(links)) {
    const { usedUs, stop } = await start(1, { ...address, exclusive: true });
    const socket = connect({ ...address, noDelay: true });
    for (const bytes of [128, 128, 8_192]) {
      const message = Buffer.alloc(bytes);
      const beforeUs = await usedUs();
      for (let trip = 0; trip < ROUND_TRIPS; trip++) {
        socket.write(message);
        for (let left = bytes; left > 0;) left -= (await once(socket, "data"))[0].length;
      }
      console.log(
        `${name}, ${bytes} bytes: ${(((await usedUs()) - beforeUs) / ROUND_TRIPS).toFixed(1)} µs per round trip`,
      );
    }
    socket.destroy();
    await stop();
  }
  rmSync(folder, { recursive: true });
}
