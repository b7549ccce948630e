/** A read after READONLY falls back to the local replica if an earlier request has timed out. It must still be checked like any other request. */
import { expect, test } from "vitest";
import { CremaError } from "../../../../src/foundation/base/errors.ts";
import { ErrorReply, encodeRequest } from "../../../support/resp-client.ts";
import { useDoor } from "../commands/use-door.ts";

// With this timeout every failure counts as one.
const use = useDoor({ answers: "later", more: { requestTimeoutMs: 0.001 } });

/** Returns the reply to a GET that follows a timeout across shards, and then a running transaction on its key. */
async function readAfterTimeout(client) {
  await client.ask("READONLY");
  // A new connection runs only a few requests at once.
  for (let small = 0; small < 30; small++) await client.ask("PING");
  const timeout = new CremaError("CREMA_TIMEOUT", "too late");
  use.door.failWith((what) => (JSON.stringify(what).includes("lost") ? timeout : null));
  const commands = ["MSET {a}lost 1 {b}lost 1", "MULTI", "SET {a}k own", "EXEC", "GET {a}k"];
  client.write(commands.map((command) => encodeRequest(...command.split(" "))).join(""));
  const replies = [];
  while (replies.length < commands.length) replies.push(await client.reply());
  expect(replies[0]).toBeInstanceOf(ErrorReply);
  return replies.at(-1);
}

test("the read uses the selected database", async () => {
  await use.ask("SET {a}k foreign");
  const client = await use.connect();
  await client.ask("SELECT", "3");
  expect(await readAfterTimeout(client)).toBe("own");
});

test("the read needs its permission", async () => {
  await use.ask("ACL SETUSER writer on nopass ~* +@all -get");
  const client = await use.connect();
  await client.ask("AUTH", "writer", "any");
  expect(await readAfterTimeout(client)).toEqual(
    new ErrorReply("NOPERM User writer has no permissions to run the 'get' command"),
  );
});
