/** An import whose importer stops for longer than its keys live. */
import { expect, test } from "vitest";
import { waitUntil } from "../../integration/wait-until.ts";
import { lacksPrograms } from "../../support/requirements.ts";
import { failure, Importer, runImport, success, VERIFIED } from "./importer.ts";
import { clientAt, SERVERS, startRedis } from "./redis-process.ts";
import { startNode } from "./target-node.ts";

const [PROGRAM] = SERVERS;
const it = test.skipIf(lacksPrograms(PROGRAM));

/** Returns once the cluster has expired a key that the source has kept, while the importer is paused. */
async function abandon() {
  const [source, node] = await Promise.all([startRedis(PROGRAM, {}), startNode({ shards: "4" })]);
  const [redis, crema] = [clientAt(source.port), clientAt(node.respPort)];
  await redis.set("kept", "1");
  const importer = new Importer(node, [source.url, "--follow"]);
  await importer.untilFollowing();
  await redis.set("session", "1", "PX", 8_000);
  await importer.until("the key has arrived", async () => (await crema.exists("session")) === 1);
  importer.child.kill("SIGSTOP");
  await redis.persist("session");
  await waitUntil("the key expires", 60_000, async () => (await crema.exists("session")) === 0);
  importer.child.kill("SIGCONT");
  expect(await importer.ended).toEqual(failure("has resumed the expiry"));
  return { source, node, crema };
}

it("is continued only by a new copy", async () => {
  const { source, node, crema } = await abandon();
  for (const mode of ["--follow", "--finish"])
    expect(await runImport(node, source.url, mode)).toEqual(failure("has resumed the expiry"));
  expect(await runImport(node, source.url, "--finish", "--resync", "--verify")).toEqual(VERIFIED);
  expect(await crema.ttl("session")).toBe(-1);
}, 90_000);

it("can be finished with what has arrived", async () => {
  const { node, crema } = await abandon();
  expect(await runImport(node, "--finish")).toEqual(success("keys expire again"));
  expect(await crema.keys("*")).toEqual(["kept"]);
}, 90_000);
