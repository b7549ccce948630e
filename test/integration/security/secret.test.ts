/**
 * Three processes that share a secret, and what others get out of them: who listens on the network, who sends again what was heard there, and who
 * has another secret or none.
 */
import { createSocket } from "node:dgram";
import { readFile } from "node:fs/promises";
import { connect } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { RecordingRelay } from "../../support/recording-relay.ts";
import { RespClient } from "../../support/resp-client.ts";
import { newKey, SecretFile } from "../../support/secret-file.ts";
import { crema, cremaWith } from "../durability/backup-process.ts";
import { freePorts, TestCluster } from "../harness.ts";
import type { NodeProcess } from "../node-process.ts";
import { waitUntil } from "../wait-until.ts";

const FLAGS = { shards: "4" };

const says = (node: NodeProcess, words: string): Promise<boolean> =>
  waitUntil(`the log says: ${words}`, 30_000, () => node.lines.some((line) => line.includes(words)) || null);

it("show nothing to who listens, and nothing changes when it is sent again", async () => {
  const cluster = new TestCluster();
  const secret = new SecretFile(newKey());
  const ports = await freePorts(6);
  const relays = await Promise.all(
    [0, 1, 2].map((at) => RecordingRelay.open(ports[at] ?? 0, ports[at + 3] ?? 0)),
  );
  onTestFinished(() => {
    for (const relay of relays) relay.close();
  });
  const nodes = relays.map(({ port }, at) =>
    cluster.launch({
      ...FLAGS,
      port: String(ports[at + 3]),
      advertise: `127.0.0.1:${port}`,
      seed: relays.map((relay) => `127.0.0.1:${relay.port}`).join(","),
      ...secret.flags,
    }),
  );
  await Promise.all(nodes.map((node) => node.untilReady()));
  await cluster.untilSettled();
  const client = await RespClient.open(nodes[0]?.respPort ?? 0);
  onTestFinished(() => client.close());
  for (let n = 0; n < 50; n++)
    expect(await client.ask("SET", `KEY-IN-CLEAR-${n}`, "VALUE-IN-CLEAR")).toBe("OK");
  const seen = Buffer.concat(relays.flatMap((relay) => relay.seen)).toString("latin1");
  expect(seen.length).toBeGreaterThan(50 * 20);
  expect(seen).not.toMatch(/IN-CLEAR/);

  const before = await cluster.status();
  const members = (status: typeof before) => status.members.map(({ nodeId, state }) => [nodeId, state]);
  const again = createSocket("udp4");
  for (const [at, relay] of relays.entries()) {
    for (const bytes of relay.datagrams) again.send(bytes, ports[at + 3] ?? 0, "127.0.0.1");
    for (const said of relay.connections.slice(0, 3)) {
      const socket = connect(ports[at + 3] ?? 0, "127.0.0.1");
      const answers: Buffer[] = [];
      socket.on("data", (bytes) => answers.push(bytes));
      // Reset or ended, as the node likes.
      socket.on("error", () => {});
      const ended = new Promise((resolve) => socket.once("close", resolve));
      socket.write(Buffer.concat(said));
      await ended;
    }
  }
  again.close();
  expect(nodes.some((node) => node.lines.some((line) => line.includes("refused 127.0.0.1")))).toBe(true);
  expect(members(await cluster.status())).toEqual(members(before));
  expect(await client.ask("GET", "KEY-IN-CLEAR-7")).toBe("VALUE-IN-CLEAR");
});

it("refuse who has another secret or none, and say so on both sides", async () => {
  const cluster = new TestCluster();
  const [ours, theirs] = [new SecretFile(newKey()), new SecretFile(newKey())];
  const [first] = await cluster.start(3, { ...FLAGS, ...ours.flags });
  if (first === undefined) throw new Error("no node runs");
  const before = await cluster.status();
  const outside = new TestCluster();
  const wrong = outside.launch({ seed: first.ready.cluster, "secret-file": theirs.path });
  await says(wrong, "it has a different secret or none");
  await says(first, "refused 127.0.0.1");
  const none = outside.launch({ seed: first.ready.cluster });
  await says(none, "this cluster requires a secret: start the node with the same one (--secret-file)");
  expect((await cluster.status()).members).toHaveLength(before.members.length);
  expect([wrong.isReady, none.isReady]).toEqual([false, false]);
});

it("ask clients for the password that comes with the secret", async () => {
  const secret = new SecretFile(newKey());
  const node = new TestCluster().launch({ ...FLAGS, "secret-file": secret.path });
  await node.untilReady();
  const client = await RespClient.open(node.respPort);
  onTestFinished(() => client.close());
  await expect(client.ask("GET", "k")).rejects.toThrow("NOAUTH");
  await expect(client.ask("AUTH", (await readFile(secret.path, "utf8")).trim())).rejects.toThrow("WRONGPASS");
  const printed = await crema(node, "password", "--secret-file", secret.path);
  expect(printed).toMatchObject({ code: 0, errors: "" });
  expect(await client.ask("AUTH", printed.output.trim())).toBe("OK");
  expect(await client.ask("SET", "k", "v")).toBe("OK");

  expect(await crema(node, "get", "k")).toMatchObject({
    code: 1,
    errors: expect.stringContaining("CREMA_SECRET_FILE"),
  });
  const withSecret = { CREMA_SECRET_FILE: secret.path };
  expect(await cremaWith(withSecret, node, "get", "k")).toMatchObject({ code: 0, output: "v\n" });
});

it("end a node with the code for wrong settings when they are no secret", async () => {
  const node = new TestCluster().launch({ "secret-file": new SecretFile("hunter2").path });
  expect(await node.exited).toMatchObject({ code: 2 });
  expect(node.lines.join()).toMatch(/cluster\.key: line 1 of the secret is not a valid key/);
  expect(node.lines.join()).not.toContain("hunter2");
});
