/** `mdns:` seeds: machines on a bridge, each a network namespace, run one identical command line. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createSocket } from "node:dgram";
import { fileURLToPath } from "node:url";
import { ip, listed, readsThrough, start, until } from "./isolated.mjs";

const DAEMON = fileURLToPath(new URL("../../../../lib/crema-node.js", import.meta.url));

// `ip netns` keeps its names in /run, which this mount namespace gets for itself.
execFileSync("mount", ["-t", "tmpfs", "none", "/run"]);
ip("link add lan type bridge mcast_snooping 0");
ip("address add 10.6.0.100/24 dev lan");
ip("link set lan up");
ip("route add 224.0.0.0/4 dev lan");

function boot(number, name, expected) {
  const machine = `m${number}`;
  ip(`netns add ${machine}`);
  ip(`link add ${machine} type veth peer name eth0 netns ${machine}`);
  ip(`link set ${machine} master lan up`);
  for (const line of [
    "link set lo up",
    `address add 10.6.0.${number}/24 dev eth0`,
    "link set eth0 up",
    "route add default dev eth0",
  ])
    ip(`-n ${machine} ${line}`);
  const flags = `--seed mdns:${name} --bootstrap-expect ${expected} --host 0.0.0.0 --insecure --shards 1 --gossip local`;
  return start("nsenter", [`--net=/run/netns/${machine}`, process.execPath, DAEMON, ...flags.split(" ")]);
}

const status = async (number) => (await fetch(`http://10.6.0.${number}:7980/status`)).json();
const isReady = async (number) => (await fetch(`http://10.6.0.${number}:7980/readyz`)).ok;

for (const number of [1, 2, 3]) boot(number, "lab", 3);
boot(9, "other", 1);
for (const number of [1, 2, 3, 9]) await until(`node ${number} is ready`, () => isReady(number));
const noise = createSocket("udp4");
await new Promise((resolve) => noise.send(Buffer.alloc(40, 0xc0), 5353, "224.0.0.251", resolve));
boot(4, "lab", 3);
await until("a later node joins", () => isReady(4));
const ids = await Promise.all([1, 2, 3, 4, 9].map(async (number) => (await status(number)).clusterId));
assert.deepEqual(
  ids.map((id) => id === ids[0]),
  [true, true, true, true, false],
);
await until("names are kept apart", async () => String(await listed("mdns:OTHER")) === "10.6.0.9:7946");
await until(
  "a write succeeds",
  async () => (await fetch("http://10.6.0.1:7980/kv/key", { method: "PUT", body: "value" })).ok,
);
await readsThrough("mdns:lab");
process.exit(0);
