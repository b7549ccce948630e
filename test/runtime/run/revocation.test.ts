/** Every request that outlasts its access check ends when its user loses the right to it. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { request } from "node:http";
import { connect } from "node:net";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { CremaNode } from "../../../src/index.ts";
import { waitUntil } from "../../integration/wait-until.ts";
import { RespClient } from "../../support/resp-client.ts";

let node: CremaNode;
beforeAll(async () => {
  node = await CremaNode.open({ port: 0, respPort: 0, httpPort: 0, changesPort: 0, shards: 1 });
  await node.waitUntilReady();
});
afterAll(() => node.terminate());

let users = 0;
async function newUser(): Promise<string> {
  const name = `user${++users}`;
  await node.users.set(name, ["on", ">pw", "~*", "&*", "+@all"]);
  return name;
}

/** Sends `text`, and resolves with the socket once `begun` has come back. */
async function stream({ port }, text: string, begun: string) {
  const socket = connect(port, "127.0.0.1").setEncoding("latin1");
  onTestFinished(() => void socket.destroy());
  const state = { socket, received: "", closed: new Promise((resolve) => socket.on("close", resolve)) };
  const append = (data) => {
    state.received += data;
  };
  socket.on("data", append).on("error", append).write(text);
  while (!state.received.includes(begun)) await once(socket, "data");
  return state;
}

const redis = (command: string, begun: string) => (user: string) =>
  stream(node.respAddress, `HELLO 3 AUTH ${user} pw\r\n${command}\r\n`, begun);
const http = (path: string) => (user: string) =>
  stream(node.httpAddress, `GET ${path} HTTP/1.0\r\nauthorization: Bearer ${user}:pw\r\n\r\n`, "200 OK");
const subscriber = (user: string) =>
  stream(node.changesAddress, `${JSON.stringify({ user, password: "pw" })}\n`, "position");

/** A replica must have read all replies before it sends `command`. */
const replica = (command: string) => async (user: string) => {
  const state = await redis("PING", "PONG")(user);
  state.socket.write(`${command}\r\n`);
  while (!state.received.includes("REDIS00")) await once(state.socket, "data");
  return state;
};

describe.each([
  ["GET /changes", http("/changes"), ["off", "resetpass", "-sync"]],
  ["GET /changes that slows writers", http("/changes?slowWriters=true"), ["-crema|manage"]],
  ["GET /events", http("/events"), ["off", "resetpass", "-crema|status"]],
  ["the TCP export", subscriber, ["off", "resetpass", "-sync"]],
  ["SYNC", replica("SYNC"), ["off", "-sync", "resetkeys"]],
  ["PSYNC", replica("PSYNC ? -1"), ["-psync"]],
  ["MONITOR", redis("MONITOR", "+OK"), ["off", "-monitor"]],
  ["CLIENT TRACKING", redis("CLIENT TRACKING ON BCAST", "+OK"), ["off", "-client|tracking"]],
  ["SUBSCRIBE", redis("SUBSCRIBE news", "news"), ["off", "-subscribe"]],
  ["PSUBSCRIBE", redis("PSUBSCRIBE news*", "news"), ["-psubscribe"]],
])("%s", (_, open, rules) => {
  it.each(rules)("outlasts an unrelated rule, and ends after %s", async (rule) => {
    const user = await newUser();
    const { socket, closed } = await open(user);
    await node.users.set(user, ["-lolwut", ">second"]);
    await redis("PING", "PONG")(user);
    expect(socket.readyState).toBe("open");
    await node.users.set(user, [rule]);
    await closed;
  });
});

it("a blocked command fails when its key is withdrawn, and takes no element", async () => {
  const user = await newUser();
  const [client, admin] = await Promise.all([0, 1].map(() => RespClient.open(node.respAddress.port)));
  for (const each of [client, admin]) onTestFinished(() => each.close());
  await client.ask("AUTH", user, "pw");
  const popped = client.send("BLPOP", "jobs", "0");
  await waitUntil("it blocks", 10_000, async () => /flags=b/.test(await admin.ask("CLIENT", "LIST")));
  await node.users.set(user, ["resetkeys"]);
  await admin.ask("RPUSH", "jobs", "private");
  expect(await popped).toMatchObject({ message: expect.stringMatching(/^NOPERM/) });
  expect(await admin.ask("BLPOP", "jobs", "0")).toEqual(["jobs", "private"]);
});

it.each([
  ["off", 401],
  ["-set", 403],
])("a PUT whose body arrives after %s gets %i", async (rule, status) => {
  const user = await newUser();
  const headers = { expect: "100-continue" };
  const put = request({ ...node.httpAddress, method: "PUT", path: "/kv/k", auth: `${user}:pw`, headers });
  await once(put, "continue");
  await node.users.set(user, [rule]);
  const [response] = await once(put.end("value"), "response");
  expect(response.resume().statusCode).toBe(status);
});

describe("a backup that exceeds the socket buffers", () => {
  beforeAll(async () => {
    for (let at = 0; at < 16; at++) await node.put(`large:${at}`, randomBytes(2 ** 20));
  });

  it("is cut off when its user is disabled", async () => {
    const user = await newUser();
    const [response] = await once(
      request({ ...node.httpAddress, path: "/backup/cut", auth: `${user}:pw` }).end(),
      "response",
    );
    const ended = once(response, "end").then(() => "complete", String);
    await node.users.set(user, ["off"]);
    response.resume();
    expect(await ended).toMatch(/aborted/);
  });
});
