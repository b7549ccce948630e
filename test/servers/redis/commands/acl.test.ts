import { afterEach, describe, expect, test } from "vitest";
import { COMMAND_SPECS } from "../../../../src/servers/redis/command-specs.ts";
import { ErrorReply, encodeRequest, OK, Status } from "../../../support/resp-client.ts";
import { refusal, useDoor } from "./use-door.ts";

const use = useDoor();
const DENIED = refusal("NOPERM No permissions to access a key");

afterEach(async () => {
  await use.ask("ACL DELUSER app other");
  await use.ask("ACL LOG RESET");
});

async function connectAs(name: string, password: string) {
  const client = await use.connect();
  expect(await client.ask("AUTH", name, password)).toEqual(OK);
  return client;
}

/** What a refused EXEC answers before the reason. */
const DISCARDED = "EXECABORT Transaction discarded because of: ";

describe("ACL SETUSER", () => {
  test("counts at once for connections that are there", async () => {
    await use.ask("ACL SETUSER app on >pw ~* +get");
    const client = await connectAs("app", "pw");
    expect(await client.ask("GET", "a")).toBeNull();
    await use.ask("ACL SETUSER app resetkeys ~b");
    expect(await client.ask("GET", "a")).toEqual(DENIED);
    await use.ask("ACL SETUSER app off");
    expect(await client.ask("GET", "b")).toBeNull();
    expect(await client.ask("AUTH", "app", "pw")).toBeInstanceOf(ErrorReply);
  });

  test("leaves no password in the slow log", async () => {
    await use.ask("CONFIG SET slowlog-log-slower-than 0");
    await use.ask("ACL SETUSER app on >hunter2 #nohash");
    await use.ask("CONFIG SET slowlog-log-slower-than -1");
    const log = JSON.stringify(await use.ask("SLOWLOG GET"));
    expect(log).toContain('"SETUSER","app","(redacted)"');
    expect(log).not.toContain("hunter2");
  });
});

test("ACL DELUSER closes the connections of who is gone, and no others", async () => {
  await use.ask("ACL SETUSER app on >pw +@all ~*");
  await use.ask("ACL SETUSER other on >pw +@all ~*");
  const [gone, self, stays] = [
    await connectAs("app", "pw"),
    await connectAs("app", "pw"),
    await connectAs("other", "pw"),
  ];
  expect(await self.ask("ACL", "DELUSER", "app")).toBe(1);
  expect(await self.untilClosed()).toBe("");
  expect(await gone.untilClosed()).toBe("");
  expect(await stays.ask("PING")).toEqual(new Status("PONG"));
});

test("CLIENT LIST, CLIENT INFO and ACL WHOAMI say who is connected", async () => {
  await use.ask("ACL SETUSER app on >pw +client +acl|whoami");
  const client = await connectAs("app", "pw");
  expect(await client.ask("ACL", "WHOAMI")).toBe("app");
  expect(await client.ask("CLIENT", "INFO")).toContain(" user=app ");
  expect(await use.ask("CLIENT LIST")).toMatch(
    / user=app [\s\S]* user=default |user=default [\s\S]* user=app /,
  );
});

test("ACL LOG groups what was refused, and tells the latest first", async () => {
  await use.ask("ACL SETUSER app on >pw ~a +get +mget");
  const client = await connectAs("app", "pw");
  for (const key of ["secret", "secret"]) await client.ask("MGET", "a", key);
  await client.ask("SET", "a", "b");
  await client.ask("AUTH", "app", "hunter2");
  await use.ask("HELLO 3");
  const log = (await use.ask("ACL LOG")) as Map<string, unknown>[];
  expect(
    log.map((entry) => ["reason", "object", "username", "count"].map((name) => entry.get(name))),
  ).toEqual([
    ["auth", "AUTH", "app", 1],
    ["command", "set", "app", 1],
    ["key", "secret", "app", 2],
  ]);
  expect(JSON.stringify(log.map((entry) => [...entry]))).not.toContain("hunter2");
  expect(await use.ask("ACL LOG 1")).toHaveLength(1);
});

describe("a client that has not authenticated", () => {
  test("runs none of the commands that need it", async () => {
    await use.ask("ACL SETUSER default resetpass >pw");
    const client = await use.connect();
    use.door.asked.length = 0;
    for (const { name, arity, flags, subcommands } of COMMAND_SPECS) {
      if (flags.includes("no_auth")) continue;
      const members = Object.entries(subcommands?.() ?? {}).map(
        ([member, spec]) => [member, spec.arity] as const,
      );
      const requests =
        members.length === 0
          ? [[name, ...Array<string>(Math.abs(arity) - 1).fill("1")]]
          : members.map(([member, least]) => [name, member, ...Array<string>(Math.abs(least) - 2).fill("1")]);
      for (const request of requests)
        expect(await client.ask(...request), request.join(" ")).toEqual(
          refusal(`${name === "exec" ? DISCARDED : ""}NOAUTH Authentication required.`),
        );
    }
    expect(use.door.asked).toEqual([]);
    await use.ask("ACL SETUSER default nopass");
    expect(await client.ask("PING")).toEqual(new Status("PONG"));
  });

  test("gets the answers to a wrong password and to what it sent behind it in order", async () => {
    await use.ask("ACL SETUSER default resetpass >pw");
    const client = await use.connect();
    client.write("AUTH wrong\r\nPING\r\nAUTH pw\r\nPING\r\n");
    expect(await client.rawReply()).toMatch(/^-WRONGPASS /);
    expect(await client.rawReply()).toMatch(/^-NOAUTH /);
    expect(await client.rawReply()).toBe("+OK\r\n");
    expect(await client.rawReply()).toBe("+PONG\r\n");
    await use.ask("ACL SETUSER default nopass");
  });
});

test("a user without rights may run no command but those of the connection", async () => {
  await use.ask("ACL SETUSER app on >pw ~*");
  const client = await connectAs("app", "pw");
  const others = COMMAND_SPECS.filter(({ flags }) => !flags.includes("no_auth"));
  for (const { name, arity } of others) {
    const request = [name, ...Array<string>(Math.abs(arity) - 1).fill("help")];
    expect(await client.ask(...request), name).toMatchObject({
      text: expect.stringContaining(
        `${name === "exec" ? DISCARDED : ""}NOPERM User app has no permissions to run the '`,
      ),
    });
  }
  expect(await client.ask("RESET")).toEqual(new Status("RESET"));
});

describe("before it has authenticated", () => {
  const LARGE = "x".repeat(1024 * 1024);

  test("a client cannot make the node hold much, whether it tries a password or not", async () => {
    await use.ask("ACL SETUSER default resetpass >pw");
    for (const attempt of ["", encodeRequest("AUTH", "wrong")]) {
      const client = await use.connect();
      client.socket.on("error", () => undefined);
      client.write(attempt + encodeRequest("SET", "a", LARGE));
      expect(await client.untilClosed()).toMatch(
        /Protocol error: a request of this size needs authentication first/,
      );
    }
    const client = await use.connect();
    client.write("*1000\r\n$3\r\nDEL\r\n");
    expect(await client.untilClosed()).toMatch(/needs authentication first/);
    await use.ask("ACL SETUSER default nopass");
  });

  test("a client may send large values behind the right password without waiting", async () => {
    await use.ask("ACL SETUSER default resetpass >pw");
    const client = await use.connect();
    client.write(`PING\r\n${encodeRequest("AUTH", "pw")}${encodeRequest("SET", "a", LARGE)}`);
    expect(await client.rawReply()).toMatch(/^-NOAUTH/);
    expect(await client.reply()).toEqual(OK);
    expect(await client.reply()).toEqual(OK);
    await use.ask("ACL SETUSER default nopass");
  });
});
