import { expect, test } from "vitest";
import { refusal, useDoor } from "../../../servers/redis/commands/use-door.ts";

const use = useDoor();

test("LCS compares values of different shards, also long ones and in a transaction", async () => {
  const [a = "", b = ""] = use.spread("k", 2);
  const common = "abcdefghij".repeat(200);
  const client = await use.connect();
  await client.ask("MSET", a, `${common}xyz`, b, `zyx${common}`);
  expect(await client.ask("LCS", a, b, "LEN")).toBe(2_000);
  expect(await client.ask("LCS", a, b)).toBe(common);
  await client.ask("MULTI");
  await client.ask("LCS", a, b, "IDX", "MINMATCHLEN", "100");
  await client.ask("DEL", a);
  expect(await client.ask("EXEC")).toEqual([
    [
      "matches",
      [
        [
          [0, 1_999],
          [3, 2_002],
        ],
      ],
      "len",
      2_000,
    ],
    1,
  ]);
});

test("LCS refuses values that are too long for each other, and what are no strings", async () => {
  const client = await use.connect();
  await client.ask("MSET", "a", "x".repeat(5_000), "b", "x".repeat(5_000));
  expect(await client.ask("LCS", "a", "b")).toEqual(
    refusal("ERR the product of both lengths is too large: at most 16777216 bytes are allowed"),
  );
  await client.ask("HSET", "h", "f", "v");
  expect(await client.ask("LCS", "a", "h")).toEqual(
    refusal("ERR The specified keys must contain string values"),
  );
});
