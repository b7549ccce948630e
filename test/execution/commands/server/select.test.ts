/** SELECT, and how each command keeps to the database that it chose. */
import { describe, expect, test } from "vitest";
import { refusal, useDoor } from "../../../servers/redis/commands/use-door.ts";
import { encodeRequest, OK, type Value } from "../../../support/resp-client.ts";

const use = useDoor();

async function askAll(...commands: readonly string[]): Promise<Value[]> {
  const replies: Value[] = [];
  for (const command of commands) replies.push(await use.ask(command));
  return replies;
}

describe("SELECT", () => {
  test("chooses one of sixteen databases", async () => {
    expect(await askAll("SELECT 15", "SELECT 0")).toEqual([OK, OK]);
    expect(await use.ask("SELECT 16")).toEqual(refusal("ERR DB index is out of range"));
    expect(await use.ask("SELECT -1")).toEqual(refusal("ERR DB index is out of range"));
    expect(await use.ask("SELECT x")).toEqual(refusal("ERR value is not an integer or out of range"));
  });

  test("counts for what follows in the same piece, for this connection", async () => {
    const client = await use.connect();
    const pieces = [
      ["SET", "k", "0"],
      ["SELECT", "1"],
      ["GET", "k"],
      ["SET", "k", "1"],
      ["SELECT", "0"],
      ["GET", "k"],
    ];
    client.write(pieces.map((args) => encodeRequest(...args)).join(""));
    const replies: Value[] = [];
    for (let n = 0; n < pieces.length; n++) replies.push(await client.reply());
    expect(replies).toEqual([OK, OK, null, OK, OK, "0"]);
    expect(await use.ask("GET k")).toBe("0");
  });

  test("is forgotten by RESET", async () => {
    await askAll("SET k v", "SELECT 1", "RESET");
    expect(await use.ask("GET k")).toBe("v");
  });

  test("inside MULTI counts for what follows, and afterwards if it was carried out", async () => {
    await askAll("MULTI", "SET {t}k 0", "SELECT 2", "SET {t}k 2", "DISCARD", "SET {t}here 0");
    await askAll("MULTI", "SET {t}k 0", "SELECT 2", "SET {t}k 2");
    expect(await use.ask("EXEC")).toEqual([OK, OK, OK]);
    expect(await askAll("GET {t}k", "GET {t}here", "SELECT 0", "GET {t}k", "GET {t}here")).toEqual([
      "2",
      null,
      OK,
      "0",
      "0",
    ]);
  });
});

describe("in another database", () => {
  test("answers name keys as the client does", async () => {
    await askAll("SELECT 3", "RPUSH l a b c", "ZADD z 1 m", "XADD s 1-1 f v", "XGROUP CREATE s g 0");
    expect(await use.ask("BLPOP l 0")).toEqual(["l", "a"]);
    expect(await use.ask("LMPOP 1 l LEFT")).toEqual(["l", ["b"]]);
    expect(await use.ask("BZPOPMIN z 0")).toEqual(["z", "m", "1"]);
    expect(await use.ask("XREAD STREAMS s 0")).toEqual([["s", [["1-1", ["f", "v"]]]]]);
    expect(await use.ask("XREADGROUP GROUP g c STREAMS s >")).toEqual([["s", [["1-1", ["f", "v"]]]]]);
    expect(await use.ask("XREADGROUP GROUP no c STREAMS s >")).toEqual(
      refusal("NOGROUP No such key 's' or consumer group 'no' in XREADGROUP with GROUP option"),
    );
    expect(await use.ask("RANDOMKEY")).toMatch(/^[ls]$/);
    expect(((await use.ask("KEYS *")) as string[]).sort()).toEqual(["l", "s"]);
  });

  test("patterns of SORT find keys of the same one", async () => {
    const patterns = "BY {t}w* GET {t}o* GET #";
    await askAll("SET {t}w1 9", "SET {t}o1 other", "SELECT 3", "RPUSH {t}l 1 2");
    await askAll("SET {t}w1 2", "SET {t}w2 1", "SET {t}o1 one", "SET {t}o2 two");
    expect(await use.ask(`SORT_RO {t}l BY nosort GET #`)).toEqual(["1", "2"]);
    const one = await use.ask(`SORT {t}l ${patterns}`);
    expect(one).toEqual(["two", "2", "one", "1"]);
  });

  test("a script has its keys, and may select others for itself", async () => {
    await askAll("SET {t}k 0", "SELECT 1", "SET {t}k 1");
    const client = await use.connect();
    await client.ask("SELECT", "1");
    const script = `local all = {KEYS[1], redis.call('get', KEYS[1])}
      redis.call('select', 0)
      all[3] = redis.call('get', '{t}k')
      return all`;
    expect(await client.ask("EVAL", script, "1", "{t}k")).toEqual(["{t}k", "1", "0"]);
    expect(await client.ask("GET", "{t}k")).toBe("1");
  });

  test("WATCH sees changes of its own key alone", async () => {
    const other = await use.connect();
    await askAll("SELECT 1", "WATCH k");
    await other.ask("SET", "k", "v");
    expect(await askAll("MULTI", "SET k mine", "EXEC")).toEqual([OK, expect.anything(), [OK]]);
    await use.ask("WATCH k");
    await askAll("SELECT 0", "MULTI", "SET k mine");
    await other.ask("SELECT", "1");
    await other.ask("SET", "k", "w");
    expect(await use.ask("EXEC")).toBeNull();
  });

  test("keys that would be taken for marked ones are refused, and long ones are 8 bytes shorter", async () => {
    const client = await use.connect();
    const marked = Buffer.from("ff9dc18ef5b2e70161", "hex").toString("latin1");
    expect(await client.ask("SET", marked, "v")).toEqual(
      refusal(expect.stringMatching(/^ERR a key must not begin with/) as unknown as string),
    );
    const long = "k".repeat(65_528);
    expect(await client.ask("SET", long, "v")).toEqual(OK);
    await client.ask("SELECT", "1");
    expect(await client.ask("SET", long, "v")).toEqual(
      refusal("ERR a key of 65528 bytes is too long: at most 65527 are allowed"),
    );
    expect(await client.ask("SET", long.slice(1), "v")).toEqual(OK);
    expect(await client.ask("GET", long.slice(1))).toBe("v");
  });
});
