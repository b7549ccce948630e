/** The replies of the Sentinel port, beside those of real sentinels that watch a primary with two replicas. */
import { spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { CremaNode } from "../../src/index.ts";
import { clientAt, startRedis } from "../streams/import/redis-process.ts";
import { freePorts } from "../support/free-ports.ts";
import { lacksPrograms } from "../support/requirements.ts";
import { testFolder } from "./durability/backup-process.ts";
import { waitUntil } from "./wait-until.ts";

const NAME = "mymaster";
/** Of these fields only the form is compared. */
const VARYING = /name|port|runid|pending|ping|time$|refresh|hello|down-after|offset/;

async function startRealSentinel(primary: number) {
  const [[port], folder] = await Promise.all([freePorts(1), testFolder()]);
  const file = join(folder, "sentinel.conf");
  const settings = [`monitor ${NAME} 127.0.0.1 ${primary} 2`, `down-after-milliseconds ${NAME} 500`];
  writeFileSync(
    file,
    [`port ${port}`, "bind 127.0.0.1", ...settings.map((line) => `sentinel ${line}`)].join("\n"),
  );
  const child = spawn("redis-server", [file, "--sentinel"], { stdio: "ignore" });
  const kill = () => void child.kill("SIGKILL");
  onTestFinished(kill);
  return { port, kill };
}

function formOf(fields: readonly string[]): string {
  const form = (text) => text.replace(/^[0-9a-f]{40}$/, "<id>").replace(/\d+$/, "<number>");
  return fields
    .map((text, at) => (at % 2 === 1 && VARYING.test(fields[at - 1]) ? form(text) : text))
    .join(" ");
}

async function repliesOf(sentinel) {
  const list = async (...args) => (await sentinel.call("SENTINEL", ...args)).map(formOf).sort();
  return {
    master: formOf(await sentinel.call("SENTINEL", "MASTER", NAME)),
    masters: await list("MASTERS"),
    replicas: await list("REPLICAS", NAME),
    slaves: await list("SLAVES", NAME),
    sentinels: await list("SENTINELS", NAME),
    myid: (await sentinel.call("SENTINEL", "MYID")).length,
    // After OK, Redis adds a sentence that release 0.4.0 did not have.
    quorum: await sentinel.call("SENTINEL", "CKQUORUM", NAME).then((text) => text.split(".")[0], String),
    info: (await sentinel.info("sentinel")).replace(/:\d+,/, ":<port>,"),
    unknown: await sentinel.call("SENTINEL", "REPLICAS", "other").catch(String),
  };
}

it.skipIf(lacksPrograms("redis-server"))(
  "SENTINEL has the fields, flags and counts of Redis while none, one and two of three members are dead",
  async () => {
    const primary = await startRedis("redis-server");
    const replicas = await Promise.all(
      [1, 2].map(() => startRedis("redis-server", { replicaof: `127.0.0.1 ${primary.port}` })),
    );
    const redis = clientAt(primary.port);
    await waitUntil("the replicas are online", 10_000, async () => (await redis.role())[2].length === 2);
    const sentinels = await Promise.all([1, 2, 3].map(() => startRealSentinel(primary.port)));
    const nodes = [];
    while (nodes.length < 3) {
      const seeds = nodes.map((node) => node.clusterAddress);
      const node = await CremaNode.open({ port: 0, respPort: 0, sentinelPort: 0, shards: 1, seeds });
      onTestFinished(() => node.terminate());
      nodes.push(node);
    }
    const [real, own] = [sentinels[0].port, nodes[0].sentinelAddress.port].map((port) =>
      clientAt(port, { protocol: 2 }),
    );
    const expectSame = async (usable: number, excluded = []) => {
      const up = (list) => list.filter((each) => !/s_down|disconnected|status err/.test(each)).length;
      const down = (list) => list.filter((each) => each.includes("s_down")).length;
      const isSettled = ({ replicas, slaves, sentinels, quorum }) =>
        quorum.includes(`${usable} usable`) &&
        [replicas, slaves, sentinels].every((list) => up(list) === usable - 1 && down(list) === 3 - usable);
      // A sentinel that is still noticing a change can contradict itself, so its replies must repeat.
      const expected = await waitUntil("Redis has noticed", 20_000, async () => {
        const [first, second] = [await repliesOf(real), await repliesOf(real)];
        return isSettled(second) && isDeepStrictEqual(first, second) && second;
      });
      for (const name of excluded) delete expected[name];
      await expect.poll(() => repliesOf(own), { timeout: 30_000 }).toMatchObject(expected);
    };

    await expectSame(3);
    const [, , , , , port, , runId] = await own.call("SENTINEL", "MASTER", NAME);
    expect(await clientAt(Number(port)).info("server")).toContain(`run_id:${runId}\r\n`);

    await Promise.all([nodes[2].terminate(), replicas[1].kill(), sentinels[2].kill()]);
    await expectSame(2);

    // A sentinel in a minority offers the members that it has lost, because its clients may reach them.
    await Promise.all([nodes[1].terminate(), replicas[0].kill(), sentinels[1].kill()]);
    await expectSame(1, ["replicas", "slaves"]);
  },
  120_000,
);
