/** Strings of more than 16 MiB beside a real node of 0.5.0, and after `crema upgrade`. */
import { expect, it } from "vitest";
import { crema } from "../integration/durability/backup-process.ts";
import { TestCluster } from "../integration/harness.ts";
import { RespClient } from "../integration/resp-client.ts";
import { oldRelease } from "./old-release.ts";

const BYTES = 17_000_000;

it("a long string is refused whole until the upgrade, whichever release holds it", async (context) => {
  const cluster = new TestCluster();
  const old = cluster.launch(
    { shards: "2", "replication-factor": "1" },
    [],
    [],
    oldRelease(context, "0.5.0"),
  );
  const member = await cluster.add({ seed: (await old.untilReady()).cluster });
  await cluster.untilBalanced();
  const url = (key: string) => `http://${member.ready.http}/kv/${key}`;
  const put = async () => (await fetch(url("a"), { method: "PUT", body: new Uint8Array(BYTES) })).status;
  for (const { respPort } of [old, member]) {
    const client = await RespClient.open(respPort);
    for (const key of "abcd") {
      await client.ask("SETRANGE", key, `${BYTES - 1}`, "x");
      for (const request of [
        ["GET", key],
        ["MGET", ..."abcd"],
        ["GETDEL", key],
      ])
        expect(await client.send(...request)).toHaveProperty(
          "message",
          expect.stringContaining("too long to be read"),
        );
    }
    await client.ask("SET", "short", "value");
    client.close();
  }
  expect(await put()).toBe(413);
  expect(await (await fetch(url("short"), { headers: { range: "bytes=1-2" } })).text()).toBe("al");

  expect(await old.terminate()).toMatchObject({ code: 0 });
  await expect.poll(async () => (await crema(member, "upgrade")).code).toBe(0);
  expect((await (await fetch(url("b"))).arrayBuffer()).byteLength).toBe(BYTES);
  expect(await put()).toBe(204);
});
