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
  for (let told = 0; answered < commands.length;) {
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

/** This node has no batches, as during an upgrade. */
const IN_WAVES = [
  ["set {a}1"],
  ["set {a}2"],
  ["get {a}1", "get {b}1"],
  ["set {b}2"],
  ["delete"],
  ["set {a}3"],
];

test.for(["REDIS", "SHARD"])(
  "without batches only reads run together, also after CLIENT ORDER %s",
  async (order) => {
    const client = await use.connect();
    expect(await client.ask("CLIENT", "ORDER", order)).toEqual(OK);
    expect(await rounds(client, PIPELINE)).toEqual(IN_WAVES);
  },
);

test("after READONLY, a write waits for the local reads before it", async () => {
  const client = await use.connect();
  await client.ask("READONLY");
  expect(await rounds(client, ["GET a", "GET b", "SET a v", "GET c"])).toEqual([
    ["get a", "get b"],
    ["set a"],
    ["get c"],
  ]);
  expect(
    use.door.asked.filter(({ what }) => what.type === "get").map(({ consistency }) => consistency),
  ).toEqual(["local", "local", "local"]);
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
