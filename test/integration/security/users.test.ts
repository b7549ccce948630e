/**
 * Users and passwords of real nodes, as the common client libraries meet them.
 */
// @tier main-timing
import { readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Redis } from "ioredis";
import { createClient } from "redis";
import { expect, onTestFinished, test } from "vitest";
import { RespClient, RespError } from "../../support/resp-client.ts";
import { testFolder } from "../durability/backup-process.ts";
import { NodeProcess } from "../node-process.ts";
import { waitUntil } from "../wait-until.ts";

const PASSWORD = "correct horse";

async function start(flags: Record<string, string>, environment: readonly string[] = []) {
  const node = new NodeProcess("node", { shards: "4", ...flags }, [], ["env", ...environment]);
  onTestFinished(() => node.kill());
  await node.untilReady();
  return node;
}

async function privateFile(name: string, text: string): Promise<string> {
  const path = join(await testFolder(), name);
  writeFileSync(path, text, { mode: 0o600 });
  return path;
}

async function ask(node: NodeProcess, ...requests: readonly string[]) {
  const client = await RespClient.open(node.respPort);
  onTestFinished(() => client.close());
  const answers = [];
  for (const request of requests) {
    const answer = await client.send(...request.split(" "));
    answers.push(answer instanceof RespError ? answer.message.split(" ")[0] : answer);
  }
  return answers;
}

test("ioredis and node-redis come in with the password, and not without", async () => {
  const node = await start({ "password-file": await privateFile("password", `${PASSWORD}\r\n`) });
  const port = node.respPort;
  const io = new Redis({ port, password: PASSWORD });
  onTestFinished(() => io.disconnect());
  expect(await io.set("a", "1")).toBe("OK");
  const redis = createClient({ url: `redis://:${encodeURIComponent(PASSWORD)}@127.0.0.1:${port}` });
  await redis.connect();
  onTestFinished(() => redis.destroy());
  expect(await redis.get("a")).toBe("1");

  const stranger = new Redis({ port, lazyConnect: true, retryStrategy: () => null });
  stranger.on("error", () => undefined);
  await expect(stranger.get("a")).rejects.toThrow("NOAUTH");
  stranger.disconnect();
  const guesser = createClient({
    url: `redis://:wrong@127.0.0.1:${port}`,
    socket: { reconnectStrategy: false },
  });
  guesser.on("error", () => undefined);
  await expect(guesser.connect()).rejects.toThrow("WRONGPASS");
  expect(node.lines.join("\n")).toContain("authentication failed: wrong password for user default in ");
  node.authorization = `Bearer ${PASSWORD}`;
  expect(await node.httpText("/metrics")).toMatch(/^crema_resp_authentications_failed_total 1$/m);
});

test("a password is replaced while the node runs", async () => {
  const path = await privateFile("password", "old\n");
  const node = await start({ "password-file": path });
  expect(await ask(node, "AUTH old", "AUTH new")).toEqual(["OK", "WRONGPASS"]);
  // As tools do it that must never leave half a file.
  writeFileSync(`${path}.next`, "new\nold\n", { mode: 0o600 });
  renameSync(`${path}.next`, path);
  await waitUntil("both passwords open", 20_000, async () =>
    (await ask(node, "AUTH new"))[0] === "OK" ? true : null,
  );
  expect(await ask(node, "AUTH old")).toEqual(["OK"]);
});

test("a password from the environment is shown nowhere", async () => {
  const node = await start({}, ["CREMA_PASSWORD=Qx7Private"]);
  expect(await ask(node, "AUTH Qx7Private", "CONFIG GET *", "CONFIG GET requirepass")).toEqual([
    "OK",
    expect.not.arrayContaining(["Qx7Private"]),
    ["requirepass", "(redacted)"],
  ]);
  node.authorization = "Bearer Qx7Private";
  const told = [await node.httpText("/debug"), await node.httpText("/status"), ...node.lines].join("\n");
  expect(told).toContain('"password":"left out"');
  expect(told).not.toContain("Qx7Private");
});

test("users come from a file, are changed by it, and saved to it", async () => {
  const path = await privateFile(
    "users.acl",
    "user default off\nuser app on >pw ~app:* +@read +@write -@dangerous\nuser op on >op ~* +@all\n",
  );
  const node = await start({ "acl-file": path });
  expect(await ask(node, "PING", "AUTH app pw", "SET app:1 x", "GET other", "FLUSHALL")).toEqual([
    "NOAUTH",
    "OK",
    "OK",
    "NOPERM",
    "NOPERM",
  ]);
  writeFileSync(path, "user default off\nuser app on >pw ~other +get\nuser op on >op ~* +@all\n");
  expect(await ask(node, "AUTH op op", "ACL LOAD", "AUTH app pw", "GET other", "GET app:1")).toEqual([
    "OK",
    "OK",
    "OK",
    null,
    "NOPERM",
  ]);
  writeFileSync(path, "user op on >op +nosuch");
  expect(await ask(node, "AUTH op op", "ACL LOAD", "ACL USERS", "ACL DELUSER app", "ACL SAVE")).toEqual([
    "OK",
    "ERR",
    ["app", "default", "op"],
    1,
    "OK",
  ]);
  expect(
    readFileSync(path, "utf8")
      .split("\n")
      .map((line) => line.split(" ")[1]),
  ).toEqual(["default", "op", undefined]);
  expect(statSync(path).mode & 0o777).toBe(0o600);
});

test.each([
  ["acl-file", "user app on +nosuch\n", /line 1: word 4 '\+nosuch': Unknown command/],
  ["acl-file", null, /no such file or directory/],
  ["password-file", "\n", /the file contains no password/],
])("a node that cannot use its --%s says why, and ends: %j", async (flag, text, reason) => {
  const path = text === null ? join(await testFolder(), "none") : await privateFile("file", text);
  const node = new NodeProcess("node", { [flag]: path });
  expect((await node.exited).code).toBe(2);
  expect(node.lines.join("\n")).toMatch(reason);
});

test("a file that others may read is warned about", async () => {
  const path = await privateFile("password", "pw");
  const node = await start({ "password-file": path });
  expect(node.lines.join("\n")).not.toContain("chmod 600");
  writeFileSync(`${path}.open`, "pw", { mode: 0o644 });
  const careless = await start({ "password-file": `${path}.open` });
  expect(
    careless.lines.filter((line) => line.includes(`${path}.open is readable or writable by other users`)),
  ).toHaveLength(1);
});
