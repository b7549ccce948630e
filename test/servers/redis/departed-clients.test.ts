// @tier full-timing
/** What becomes of the requests of a client that leaves without reading its replies. Redis is the control. */
import { describe, expect, test } from "vitest";
import { encodeRequest } from "../../support/resp-client.ts";
import { controlledServers } from "./controlled-servers.ts";

const servers = controlledServers();

const WRITES = {
  "plain writes": (key, value) => [["RPUSH", key, value]],
  "writes behind PUBLISH": (key, value) => [
    ["PUBLISH", "news", value],
    ["RPUSH", key, value],
  ],
  "writes behind reads": (key, value) => [
    ["LRANGE", key, "0", "-1"],
    ["RPUSH", key, value],
  ],
  scripts: (key, value) => [["EVAL", "return redis.call('RPUSH', ARGV[1], ARGV[2])", "0", key, value]],
  transactions: (key, value) => [
    ["WATCH", "other"],
    ["MULTI"],
    ["RPUSH", key, value],
    ["SET", `${key}:last`, value],
    ["EXEC"],
  ],
};

/** Sends `commands` in one write, closes the connection, and waits until the server has forgotten it. */
async function sendAndLeave(server, commands, how): Promise<void> {
  const client = await server.connect(1);
  const id = await client.ask("CLIENT", "ID");
  client.socket.pause();
  const text = commands.map((args) => encodeRequest(...args)).join("");
  await new Promise((written) => client.socket.write(text, "latin1", written));
  client.socket[how]();
  const observer = await server.connect(1);
  await expect.poll(() => observer.ask("CLIENT", "LIST", "ID", `${id}`), { timeout: 20_000 }).toBe("");
}

describe.skipIf(servers.isMissing).each(servers.all)("$name", (server) => {
  describe.each(["destroy", "resetAndDestroy"])("after %s", (how) => {
    test.each(Object.keys(WRITES))("%s run in their order", async (kind) => {
      const key = `${how}:${kind}`;
      const values = Array.from({ length: 50 }, (_, at) => `${at}`);
      await sendAndLeave(
        server,
        values.flatMap((value) => WRITES[kind](key, value)),
        how,
      );
      expect(await server.ask("LRANGE", key, "0", "-1")).toEqual(values);
    });

    test("a transaction without its EXEC does not run", async () => {
      await sendAndLeave(server, [["SET", `${how}:a`, "1"], ["MULTI"], ["SET", `${how}:b`, "1"]], how);
      expect(await server.ask("MGET", `${how}:a`, `${how}:b`)).toEqual(["1", null]);
    });

    test("the first command that has to block ends the requests, and takes no later element", async () => {
      const [queue, count] = [`${how}:queue`, `${how}:count`];
      const pop = ["BLPOP", queue, "0"];
      await sendAndLeave(
        server,
        [["RPUSH", queue, "first"], pop, ["INCR", count], pop, ["INCR", count]],
        how,
      );
      await server.ask("RPUSH", queue, "second");
      expect(await server.ask("LRANGE", queue, "0", "-1")).toEqual(["second"]);
      expect(await server.ask("GET", count)).toBe("1");
    });
  });
});
