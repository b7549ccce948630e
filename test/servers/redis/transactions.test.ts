/** What MULTI, EXEC and WATCH promise beyond Redis' own words, which stand in redis-transcript.txt. */
import { describe, expect, test } from "vitest";
import {
  ErrorReply,
  encodeRequest,
  OK,
  type RespTestClient,
  Status,
  type Value,
} from "../../support/resp-client.ts";
import { refusal, useDoor } from "./commands/use-door.ts";
import { clusterError } from "./fake-door.ts";

const use = useDoor();
const QUEUED = new Status("QUEUED");
const ABORTED = refusal("EXECABORT Transaction discarded because of previous errors.");

async function transact(client: RespTestClient, ...commands: string[]): Promise<Value> {
  expect(await client.ask("MULTI")).toEqual(OK);
  for (const command of commands) expect(await client.ask(...command.split(" ")), command).toEqual(QUEUED);
  return client.ask("EXEC");
}

function transactions(): readonly unknown[] {
  return use.door.asked.filter(({ what }) => what.type === "transaction");
}

describe("EXEC", () => {
  test("asks each shard once, and each command gets its own answer", async () => {
    const [a = "", b = "", c = ""] = use.spread("k", 3);
    const client = await use.connect();
    await client.ask("SET", c, "old");
    use.door.asked.length = 0;
    expect(
      await transact(client, `MSET ${a} 1 ${b} 2`, `INCR ${a}`, `MGET ${c} ${b} ${a}`, `DEL ${a} ${b} ${c}`),
    ).toEqual([OK, 2, ["old", "2", "2"], 3]);
    expect(transactions().length).toBe(3);
    expect(use.door.asked.length).toBe(3);
  });

  test("comes in one piece with what is before and after it, and sees just that", async () => {
    const client = await use.connect();
    const pieces = [
      "SET k 1",
      "GET k",
      "MULTI",
      "INCR k",
      "GET k",
      "EXEC",
      "GET k",
      "MULTI",
      "INCR k",
      "EXEC",
    ];
    client.write(pieces.map((piece) => encodeRequest(...piece.split(" "))).join(""));
    const replies: Value[] = [];
    for (let n = 0; n < pieces.length; n++) replies.push(await client.reply());
    expect(replies).toEqual([OK, "1", OK, QUEUED, QUEUED, [2, "2"], "2", OK, QUEUED, [3]]);
  });

  test("is answered in one write, with what was said to its commands", async () => {
    const client = await use.connect();
    await client.ask("PING");
    use.door.answers = "later";
    const { stats } = use.fixture.server;
    const before = stats.socketWrites;
    client.write(["MULTI", "INCR k", "EXEC"].map((piece) => encodeRequest(...piece.split(" "))).join(""));
    expect([await client.reply(), await client.reply(), await client.reply()]).toEqual([OK, QUEUED, [1]]);
    expect(stats.socketWrites - before).toBe(1);
  });

  test("carries out nothing when the shards fail, and tells why", async () => {
    const client = await use.connect();
    use.door.failWith(({ type }) => (type === "transaction" ? clusterError("CREMA_NO_LEADER") : null));
    expect(await transact(client, "SET k v", "CLIENT SETNAME x")).toEqual(
      refusal("CLUSTERDOWN crema_no_leader for a test"),
    );
    use.door.failWith(null);
    expect(await client.ask("GET", "k")).toBeNull();
    expect(await client.ask("CLIENT", "GETNAME")).toBeNull();
    expect(await transact(client, "SET k v")).toEqual([OK]);
  });

  test("changes nothing of the connection when a watched key has changed", async () => {
    const client = await use.connect();
    await client.ask("WATCH", "k");
    await use.ask("SET k v");
    expect(await transact(client, "CLIENT SETNAME x", "READONLY")).toBeNull();
    expect(await client.ask("CLIENT", "GETNAME")).toBeNull();
  });

  test("needs no shard for commands about the connection", async () => {
    const client = await use.connect();
    use.door.asked.length = 0;
    const info = await transact(client, "PING", "ECHO x", "SELECT 0", "CLIENT ID", "TIME");
    expect(info).toEqual([
      new Status("PONG"),
      "x",
      OK,
      expect.any(Number),
      [expect.any(String), expect.any(String)],
    ]);
    expect(use.door.asked).toEqual([]);
  });

  test("answers in RESP3 what Redis does", async () => {
    const client = await use.connect();
    await client.ask("HELLO", "3");
    await client.ask("WATCH", "k");
    await client.ask("SET", "k", "v");
    await client.ask("MULTI");
    client.write("EXEC\r\n");
    expect(await client.rawReply()).toBe("_\r\n");
    await client.ask("MULTI");
    await client.ask("GET", "nothing");
    client.write("EXEC\r\n");
    expect(await client.rawReply()).toBe("*1\r\n_\r\n");
  });
});

describe("a command cannot wait for EXEC", () => {
  const keys = Array.from({ length: 10_001 }, (_, at) => `k${at}`).join(" ");
  test.each([
    [`DEL ${keys}`, /^ERR a command in a transaction may have at most 10000 keys/],
    ["SELECT 16", /^ERR DB index is out of range/],
    ["SUBSCRIBE c", /^ERR subscribing is not allowed inside a transaction/],
    ["UNSUBSCRIBE a b", /^ERR inside a transaction, unsubscribe from one channel at a time/],
  ])("%.12s: it is refused, and EXEC carries out nothing", async (command, words) => {
    await use.ask("MULTI");
    await use.ask("SET k v");
    const reply = await use.ask(command);
    expect(reply).toBeInstanceOf(ErrorReply);
    expect((reply as ErrorReply).text).toMatch(words);
    expect(await use.ask("EXEC")).toEqual(ABORTED);
    expect(await use.ask("GET k")).toBeNull();
  });

  test("but it may end to listen to a channel", async () => {
    const client = await use.connect();
    await client.ask("HELLO", "3");
    await client.ask("SUBSCRIBE", "a");
    await client.ask("SUBSCRIBE", "b");
    for (const command of [["MULTI"], ["PING", "x"], ["UNSUBSCRIBE", "a"], ["PUBLISH", "b", "m"]])
      await client.ask(...command);
    expect(await client.ask("EXEC")).toEqual(["x", ["unsubscribe", "a", 1], 1]);
    expect(await client.reply()).toEqual(["message", "b", "m"]);
    expect(await client.ask("PUBLISH", "b", "alone")).toBe(1);
    expect(await client.reply()).toEqual(["message", "b", "alone"]);
  });

  test("once there are too many, or they are too large", async () => {
    const client = await use.connect();
    await client.ask("MULTI");
    const many = ["DEL", ...Array.from({ length: 9_999 }, () => "k")];
    for (let n = 0; n < 250; n++) expect(await client.ask(...many)).toEqual(QUEUED);
    expect(await client.ask("PING")).toEqual(
      refusal("ERR the commands of a transaction may have at most 2500000 arguments in total"),
    );
    expect(await client.ask("EXEC")).toEqual(ABORTED);
    await client.ask("MULTI");
    const large = "x".repeat(16 * 1024 * 1024);
    for (let n = 0; n < 15; n++) expect(await client.ask("SET", "k", large)).toEqual(QUEUED);
    expect(await client.ask("SET", "k", large)).toEqual(
      refusal("ERR the commands of a transaction may have at most 268435456 bytes in total"),
    );
    expect(await client.ask("EXEC")).toEqual(ABORTED);
  });
});

describe("WATCH", () => {
  test("notices that a key will expire at another time, or no more", async () => {
    const client = await use.connect();
    for (const change of ["EXPIRE k 100", "PEXPIRE k 50000", "PERSIST k"]) {
      await client.ask("SETNX", "k", "v");
      await client.ask("WATCH", "k");
      expect(await use.ask(change)).toBe(1);
      await client.ask("MULTI");
      await client.ask("PING");
      expect(await client.ask("EXEC"), change).toBeNull();
    }
    await client.ask("WATCH", "k");
    await client.ask("MULTI");
    await client.ask("PING");
    expect(await client.ask("EXEC")).toHaveLength(1);
  });

  test("asks each shard once for the versions of its keys, and sees changes on all of them", async () => {
    const keys = use.spread("k", 4);
    const client = await use.connect();
    for (const key of keys) await use.ask(`SET ${key} v`);
    for (const changed of keys) {
      use.door.asked.length = 0;
      expect(await client.ask("WATCH", ...keys, changed)).toEqual(OK);
      expect(use.door.asked.map(({ what }) => what.type)).toEqual(Array(4).fill("versions"));
      await use.ask(`APPEND ${changed} x`);
      expect(await transact(client, "PING")).toBeNull();
    }
    expect(await client.ask("WATCH", ...keys)).toEqual(OK);
    expect(await transact(client, "PING")).toEqual([new Status("PONG")]);
  });

  test("keeps the first version of a key that is watched again", async () => {
    const client = await use.connect();
    await client.ask("WATCH", "k");
    await client.ask("SET", "k", "v");
    await client.ask("WATCH", "k");
    expect(await transact(client, "PING")).toBeNull();
  });

  test("that fails lets no transaction pass that did not look", async () => {
    const client = await use.connect();
    use.door.failWith(() => clusterError("CREMA_TIMEOUT"));
    expect(await client.ask("WATCH", "k")).toBeInstanceOf(ErrorReply);
    use.door.failWith(null);
    expect(await transact(client, "SET k v")).toBeNull();
    expect(await transact(client, "SET k v")).toEqual([OK]);
  });

  test("holds back what is sent behind it until the versions are known", async () => {
    use.door.answers = "held";
    const client = await use.connect();
    client.write("WATCH k\r\nGET k\r\n");
    await expect.poll(() => use.door.waiting).toBe(1);
    expect(use.door.asked.map(({ what }) => what.type)).toEqual(["versions"]);
    use.door.answers = "at-once";
    use.door.release();
    expect([await client.reply(), await client.reply()]).toEqual([OK, null]);
  });

  test("has a limit", async () => {
    const client = await use.connect();
    await client.ask("WATCH", ...Array.from({ length: 10_000 }, (_, at) => `k${at}`));
    expect(await client.ask("WATCH", "k1")).toEqual(OK);
    expect(await client.ask("WATCH", "one", "more")).toEqual(
      refusal("ERR a connection may watch at most 10000 keys"),
    );
  });
});

describe("rights", () => {
  test("are looked at when a command is queued, and again when it is carried out", async () => {
    const admin = await use.connect();
    await admin.ask("ACL", "SETUSER", "ann", "on", "nopass", "~*", "+@all", "-del");
    await admin.ask("ACL", "LOG", "RESET");
    const client = await use.connect();
    expect(await client.ask("AUTH", "ann", "x")).toEqual(OK);
    await client.ask("MULTI");
    expect(await client.ask("DEL", "k")).toEqual(
      refusal("NOPERM User ann has no permissions to run the 'del' command"),
    );
    expect(await client.ask("EXEC")).toEqual(ABORTED);
    await client.ask("MULTI");
    for (const command of ["SET a 1", "SET b 1", "GET a"]) await client.ask(...command.split(" "));
    await admin.ask("ACL", "SETUSER", "ann", "-get", "resetkeys", "~a");
    const lost = (reason: string) =>
      refusal(
        `NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This command is no longer allowed for the following reason: ${reason}`,
      );
    expect(await client.ask("EXEC")).toEqual([
      OK,
      lost("no permission to touch the specified keys"),
      lost("no permission to execute the command or subcommand"),
    ]);
    expect(await admin.ask("EXISTS", "a", "b")).toBe(1);
    const log = (await admin.ask("ACL", "LOG")) as readonly (readonly Value[])[];
    expect(log.map((entry) => entry[5])).toEqual(["multi", "multi", "multi"]);
    await admin.ask("ACL", "DELUSER", "ann");
  });

  test("that lack EXEC end the transaction", async () => {
    const admin = await use.connect();
    await admin.ask("ACL", "SETUSER", "ben", "on", "nopass", "~*", "+@all", "-exec");
    const client = await use.connect();
    await client.ask("AUTH", "ben", "x");
    await client.ask("MULTI");
    expect(await client.ask("EXEC")).toEqual(
      refusal(
        "EXECABORT Transaction discarded because of: NOPERM User ben has no permissions to run the 'exec' command",
      ),
    );
    expect(await client.ask("PING")).toEqual(new Status("PONG"));
    await admin.ask("ACL", "DELUSER", "ben");
  });
});

test("CLIENT LIST and INFO tell of transactions, and count a queued command when it is carried out", async () => {
  const client = await use.connect();
  const watching = async (): Promise<readonly number[]> => {
    const clients = String(await client.ask("INFO", "clients"));
    return [...clients.matchAll(/watch(?:ing_clients|ed_keys):(\d+)/g)].map(([, count]) => Number(count));
  };
  const [clients = Number.NaN, keys = Number.NaN] = await watching();
  await client.ask("WATCH", "a", "b");
  expect(await watching()).toEqual([clients + 1, keys + 2]);
  expect(await client.ask("CLIENT", "INFO")).toMatch(/ flags=N .* multi=-1 watch=2 /);
  await use.ask("CONFIG RESETSTAT");
  await client.ask("MULTI");
  await client.ask("STRLEN", "a");
  await client.ask("INCR", "a");
  expect(await use.ask("CLIENT LIST")).toMatch(/ flags=x .* multi=2 watch=2 /);
  expect(await use.ask("INFO commandstats")).not.toMatch(/cmdstat_(strlen|incr):/);
  expect(await client.ask("EXEC")).toEqual([0, 1]);
  expect(await use.ask("INFO commandstats")).toMatch(/cmdstat_strlen:calls=1,/);
  expect(await client.ask("CLIENT", "INFO")).toMatch(/ flags=N .* multi=-1 watch=0 /);
});
