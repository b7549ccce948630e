/** What a client sends after it was refused a database is not carried out anywhere else. */
import { describe, expect, test } from "vitest";
import { ErrorReply, OK, Status, type Value } from "../../support/resp-client.ts";
import { useDoor } from "./commands/use-door.ts";

const use = useDoor();
const IN_DATABASE = /^ERR not executed: SELECT failed on this connection/;

function text(reply: Value): string {
  return reply instanceof ErrorReply ? reply.text : JSON.stringify(reply);
}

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
