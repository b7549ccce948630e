/** Which requests of a pipeline wait for the ones before them: told by what has reached the node while nothing is answered. */
import { expect, test } from "vitest";
import { encodeRequest, OK, type RespTestClient, type Value } from "../../../support/resp-client.ts";
import { useDoor } from "../commands/use-door.ts";

const use = useDoor({ answers: "at-once" });

/** Sends `commands` in one piece, answers them in rounds, and tells what was asked in each. */
async function rounds(client: RespTestClient, commands: readonly string[]): Promise<string[][]> {
  const { door } = use;
  // A new connection runs few requests at once, for it may ask for large values.
  for (let small = 0; small < 30; small++) await client.ask("PING");
  door.asked.length = 0;
  door.answers = "held";
  client.write(commands.map((command) => encodeRequest(...command.split(" "))).join(""));
  const seen: string[][] = [];
  let answered = 0;
  const replies = (async () => {
    for (; answered < commands.length; answered++) await client.reply();
  })();
  for (let told = 0; answered < commands.length; ) {
    await expect.poll(() => door.waiting > 0 || answered === commands.length).toBe(true);
    if (door.waiting === 0) break;
    seen.push(
      door.asked.slice(told).map(({ what }) => `${what.type} ${"key" in what ? what.key : ""}`.trim()),
    );
    told = door.asked.length;
    door.release();
  }
  await replies;
  door.answers = "at-once";
  return seen;
}

const PIPELINE = [
  "SET {a}1 v",
  "SET {a}2 v",
  "GET {a}1",
  "GET {b}1",
  "SET {b}2 v",
  "DEL {b}2",
  "PING",
  "SET {a}3 v",
];

const SHARD_AFTER_SHARD = [
  ["set {a}1", "set {a}2", "get {a}1"],
  ["get {b}1"],
  ["set {b}2", "delete"],
  ["set {a}3"],
];

test("one shard after the other, unless the connection asked for something else", async () => {
  expect(await rounds(await use.connect(), PIPELINE)).toEqual(SHARD_AFTER_SHARD);
});

test("CLIENT ORDER REDIS is the default order, and SHARD sends everything at once", async () => {
  const client = await use.connect();
  expect(await client.ask("CLIENT", "ORDER", "redis")).toEqual(OK);
  expect(await rounds(client, PIPELINE)).toEqual(SHARD_AFTER_SHARD);
  expect(await client.ask("CLIENT", "ORDER", "SHARD")).toEqual(OK);
  expect(await rounds(client, PIPELINE)).toHaveLength(1);
});

test("after READONLY, only a read behind a write of its key is linearizable, and none waits", async () => {
  const client = await use.connect();
  await client.ask("CLIENT", "ORDER", "SHARD");
  await client.ask("READONLY");
  expect(await rounds(client, ["SET a v", "GET e", "SET b v", "GET a", "GET c", "SET d v"])).toEqual([
    ["set a", "get e", "set b", "get a", "get c", "set d"],
  ]);
  expect(
    use.door.asked.filter(({ what }) => what.type === "get").map(({ consistency }) => consistency),
  ).toEqual(["local", "linearizable", "local"]);
  await client.ask("READWRITE");
  expect(await rounds(client, ["SET a v", "GET a"])).toHaveLength(1);
});

test("RESET goes back to the order that the node has for everybody", async () => {
  const client = await use.connect();
  await client.ask("CLIENT", "ORDER", "SHARD");
  await client.ask("RESET");
  expect(await rounds(client, PIPELINE)).toEqual(SHARD_AFTER_SHARD);
});

test("a request that no command takes, or that no member can place, is answered in order", async () => {
  const client = await use.connect();
  client.write(
    ["SET a v", "SET", "RENAME a", "NOSUCH", "GET a"]
      .map((words) => encodeRequest(...words.split(" ")))
      .join(""),
  );
  const replies: Value[] = [];
  while (replies.length < 5) replies.push(await client.reply());
  expect([replies[0], replies[4]]).toEqual([OK, "v"]);
});
