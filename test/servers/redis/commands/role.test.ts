import { expect, onTestFinished, test, vi } from "vitest";
import { CremaNode } from "../../../../src/index.ts";
import { RespTestClient } from "../../../support/resp-client.ts";

test("ROLE agrees with INFO replication and lists attached replicas", async () => {
  const node = await CremaNode.open({ port: 0, respPort: 0, shards: 1, drainTimeoutMs: 0 });
  onTestFinished(() => node.close());
  await node.waitUntilReady();
  const port = node.respAddress?.port ?? 0;
  const [client, replica] = await Promise.all([RespTestClient.open(port), RespTestClient.open(port)]);
  onTestFinished(() => client.destroy());
  onTestFinished(() => replica.destroy());

  await client.ask("SET", "key", "value");
  const offset = Number(
    /master_repl_offset:(\d+)/.exec(String(await client.ask("INFO", "replication")))?.[1],
  );
  expect(offset).toBeGreaterThan(0);
  expect(await client.ask("ROLE")).toEqual(["master", offset, []]);

  await replica.ask("REPLCONF", "listening-port", "7001");
  replica.write("SYNC\r\n");
  await vi.waitFor(async () => {
    replica.write("REPLCONF ACK 42\r\n");
    expect(await client.ask("ROLE")).toEqual(["master", expect.any(Number), [["127.0.0.1", "7001", "42"]]]);
  }, 10_000);
  expect(await client.ask("INFO", "replication")).toContain("ip=127.0.0.1,port=7001,state=online,offset=42");
});
