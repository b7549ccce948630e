/** What a client sends after it was refused a transaction or a database is not carried out anywhere else. */
import { beforeEach, describe, expect, test } from "vitest";
import { refusal, useDoor } from "./commands/use-door.ts";
import { ErrorReply, encodeRequest, OK, Status, type Value } from "./resp-client.ts";

const use = useDoor();
const NO_TRANSACTIONS =
  /^ERR unknown command 'MULTI': transactions need a cluster whose members all run 0\.2\.0/;
const IN_TRANSACTION = /^ERR not executed: MULTI was refused/;
const IN_DATABASE = /^ERR not executed: SELECT failed on this connection/;

function text(reply: Value): string {
  return reply instanceof ErrorReply ? reply.text : JSON.stringify(reply);
}

describe("after a MULTI that was refused because of an older member", () => {
  beforeEach(() => {
    use.door.clusterVersion = 1;
  });

  test("nothing is executed until EXEC, also in one piece", async () => {
    const client = await use.connect();
    const pieces = [["MULTI"], ["SET", "a", "1"], ["FLUSHALL"], ["PING"], ["EXEC"], ["SET", "b", "2"]];
    client.write(pieces.map((args) => encodeRequest(...args)).join(""));
    const replies: string[] = [];
    for (let n = 0; n < pieces.length; n++) replies.push(text(await client.reply()));
    expect(replies[0]).toMatch(NO_TRANSACTIONS);
    for (const reply of replies.slice(1, 4)) expect(reply).toMatch(IN_TRANSACTION);
    expect(replies.slice(4)).toEqual([
      "EXECABORT Transaction discarded because of previous errors.",
      text(OK),
    ]);
    expect(use.door.asked.map(({ what }) => what.type)).toEqual(["set"]);
  });

  test("DISCARD and RESET end it, and another MULTI does not", async () => {
    expect(text(await use.ask("multi"))).toMatch(NO_TRANSACTIONS);
    expect(await use.ask("MULTI")).toEqual(refusal("ERR MULTI calls can not be nested"));
    expect(text(await use.ask("GET k"))).toMatch(IN_TRANSACTION);
    expect(await use.ask("DISCARD")).toEqual(OK);
    expect(await use.ask("GET k")).toBeNull();
    await use.ask("MULTI");
    expect(await use.ask("RESET")).toEqual(new Status("RESET"));
    expect(await use.ask("GET k")).toBeNull();
  });

  test("other connections go on", async () => {
    await use.ask("MULTI");
    const other = await use.connect();
    expect(await other.ask("SET", "k", "v")).toEqual(OK);
  });
});

describe("after a refused SELECT", () => {
  test.each(["16", "99", "abc", "-1"])("of %s no key is read or written until SELECT 0", async (database) => {
    await use.ask("SET k v");
    expect(await use.ask(`SELECT ${database}`)).toBeInstanceOf(ErrorReply);
    use.door.asked.length = 0;
    for (const command of [
      "GET k",
      "SET k w",
      "MGET k l",
      "DBSIZE",
      "KEYS *",
      "SCAN 0",
      "RANDOMKEY",
      "FLUSHDB",
      "FLUSHALL",
    ])
      expect(text(await use.ask(command)), command).toMatch(IN_DATABASE);
    expect(use.door.asked).toEqual([]);
    expect(await use.ask("PING")).toEqual(new Status("PONG"));
    expect(await use.ask("SELECT 0")).toEqual(OK);
    expect(await use.ask("GET k")).toBe("v");
  });

  test("nothing meant for another database is carried out while a member does not know databases", async () => {
    use.door.clusterVersion = 1;
    expect(text(await use.ask("SELECT 1"))).toMatch(
      /^ERR databases other than 0 need a cluster whose members all run 0\.2\.0/,
    );
    expect(text(await use.ask("SET k v"))).toMatch(IN_DATABASE);
    expect(await use.ask("SELECT 0")).toEqual(OK);
    expect(await use.ask("GET k")).toBeNull();
  });

  test("RESET goes back to database 0, and the end of a transaction does not", async () => {
    await use.ask("SELECT 16");
    await use.ask("MULTI");
    expect(text(await use.ask("GET k"))).toMatch(IN_DATABASE);
    expect(text(await use.ask("EXEC"))).toMatch(/^EXECABORT/);
    expect(text(await use.ask("GET k"))).toMatch(IN_DATABASE);
    await use.ask("RESET");
    expect(await use.ask("GET k")).toBeNull();
  });
});

test.each([
  "ASKING",
  "CLIENT TRACKING ON PREFIX a",
  "CLIENT REPLY maybe",
  "AUTH nobody pass",
  "HELLO 3 AUTH nobody pass",
])("a refused %s leaves the connection as it was", async (command) => {
  await use.ask("CLIENT SETNAME me");
  expect(await use.ask(command)).toBeInstanceOf(ErrorReply);
  expect(await use.ask("SET k v")).toEqual(OK);
  expect(await use.ask("GET k")).toBe("v");
  expect(await use.ask("CLIENT INFO")).toMatch(/ name=me .* resp=2 /);
});
