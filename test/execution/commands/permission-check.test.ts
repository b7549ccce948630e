/** Every path to a command gives the same access decision. */
// @tier main-timing
import { afterAll, beforeAll, expect, test } from "vitest";
import { missingPermission } from "../../../src/execution/commands/permission-check.ts";
import { scriptCommand, scriptCommandNames } from "../../../src/execution/scripts/script-commands.ts";
import { ScriptRights } from "../../../src/execution/scripts/script-rights.ts";
import { openRespDoor, type RespDoorFixture } from "../../servers/redis/resp-fixture.ts";

const LIBRARY = `#!lua name=relay
redis.register_function('relay', function(keys, args) return redis.call(unpack(args)) end)`;

/** Rules, request, and whether it is allowed. */
const CASES = [
  ["~app:* +@all", "SORT app:list BY nosort GET other:*", false],
  ["~app:* +@all", "SORT_RO app:list BY other:*->field", false],
  ["~app:* +@all", "SORT app:list STORE other", false],
  ["~app:* +@all", "SORT app:list BY nosort GET #", true],
  ["~app:* %R~* +@all", "SORT app:list GET other:*", true],
  ["~app:* %W~* +@all", "SORT app:list GET other:*", false],
  ["~* +@all -xgroup|destroy", "XGROUP DESTROY app:stream group", false],
  ["~* +@all -xgroup|destroy", "XGROUP CREATE app:stream group $ MKSTREAM", true],
  ["~* +@all -@write", "XGROUP CREATE app:stream group $ MKSTREAM", false],
  ["~* +@all -@read", "OBJECT ENCODING app:list", false],
  ["~* +@all -@read", "XINFO STREAM app:stream", false],
  ["~* +@scripting +@transaction +object|encoding", "object Encoding app:list", true],
  ["~* +@scripting +@transaction +object|encoding", "OBJECT REFCOUNT app:list", false],
  ["~* +@scripting +@transaction +select|0", "SELECT 0", true],
  ["~* +@scripting +@transaction +select|0", "SELECT 1", false],
  ["~app:* +@all", "COPY app:list other DB 1", false],
  ["~app:* +@all", "MOVE other 1", false],
  ["~app:* +@all", "GEORADIUS app:places 0 0 1 km STORE app:a STOREDIST other", false],
  ["~app:* +@all", "XREADGROUP GROUP STREAMS app:c STREAMS other >", false],
  ["~app:* +@all", "ZUNIONSTORE app:sum 2 app:a other", false],
  ["%W~app:* +@all", "SET app:text 1 GET", false],
  ["&news:* +@all", "PUBLISH news:1 text", true],
  ["&news:* +@all", "SPUBLISH other text", false],
] as const;

let fixture: RespDoorFixture;

beforeAll(async () => {
  fixture = await openRespDoor({ shards: 1 });
  await fixture.ask("FUNCTION", "LOAD", LIBRARY);
});
afterAll(() => fixture.close());

async function connectWith(rules: readonly string[]) {
  await fixture.ask("ACL", "SETUSER", "app", "reset", "on", "nopass", ...rules);
  const client = await fixture.connect();
  await client.ask("AUTH", "app", "any");
  return client;
}

const passes = (reply: unknown) =>
  !/NOPERM|no permissions|The user executing/.test(String((reply as { text?: string })?.text ?? reply));

async function decisions(rules: string, request: string) {
  const client = await connectWith(rules.split(" "));
  const args = request.split(" ");
  await client.ask("MULTI");
  const queued = passes(await client.ask(...args));
  await client.ask("DISCARD");
  return {
    queued,
    direct: passes(await client.ask(...args)),
    dryRun: passes(await fixture.ask("ACL", "DRYRUN", "app", ...args)),
    script: passes(await client.ask("EVAL", "return redis.call(unpack(ARGV))", "0", ...args)),
    function: passes(await client.ask("FCALL", "relay", "0", ...args)),
    checked: (await client.ask("EVAL", "return redis.acl_check_cmd(unpack(ARGV))", "0", ...args)) === 1,
  };
}

test.each(CASES)("with %s, every path decides %s alike", async (rules, request, isAllowed) => {
  const found = await decisions(rules, request);
  for (const [path, decision] of Object.entries(found)) expect(decision, path).toBe(isAllowed);
});

test("an entry that 0.2.0 wrote is replayed without the check of patterns", () => {
  const { spec } = scriptCommand("sort") ?? expect.unreachable();
  expect(missingPermission(new ScriptRights("~app:*\n\n"), spec, ["sort", "app:a", "get", "*"])).toBeNull();
});

test("redis.acl_check_cmd answers for every command with too few arguments", async () => {
  const client = await connectWith(["~app:*", "+@all"]);
  for (const name of scriptCommandNames())
    expect([1, null], name).toContain(
      await client.ask("EVAL", "return redis.acl_check_cmd(ARGV[1])", "0", name),
    );
});

test("white space in a rule cannot add rights to those of a script", async () => {
  const client = await connectWith(["~*", "+eval", "+echo|a get|key\n"]);
  expect(passes(await client.ask("EVAL", "return redis.call('get', 'key')", "0"))).toBe(false);
  expect(await client.ask("EVAL", "return redis.call('echo', ARGV[1])", "0", "a get|key\n")).toBe(
    "a get|key\n",
  );
});

test("ACL DRYRUN names a channel as a channel", async () => {
  await connectWith(["+@all"]);
  expect(await fixture.ask("ACL", "DRYRUN", "app", "PUBLISH", "news", "text")).toBe(
    "User app has no permissions to access the 'news' channel",
  );
});

test("a prepared check decides as the full one, for every command of scripts", () => {
  const texts = [
    "~app:*\n\n\n[]",
    "%R~app:*\n\n\n[]",
    "%W~app:*\nhset\n\n[]",
    '~*\nget set hget\n\n["get|app:a"]',
    `~app:*\nget\n\n[]\n${JSON.stringify(["%R~other\n\n\n[]"])}`,
  ];
  const tails = [[], ["app:a"], ["other"], ["app:a", "other"], ["app:a", "1", "GET"], ["app:a", "GET", "*"]];
  const specs = scriptCommandNames().flatMap((name) => scriptCommand(name)?.spec ?? []);
  for (const rights of texts.map((text) => new ScriptRights(text)))
    for (const spec of specs)
      for (const args of tails.map((tail) => [spec.name, ...tail]))
        expect(rights.checkOf(spec)(args), `${rights.text}: ${args}`).toEqual(
          missingPermission(rights, spec, args),
        );
});

test("scripts of alternating users each run with their own rights", async () => {
  const client = await connectWith(["~app:*", "+@all"]);
  const request = ["EVAL", "return redis.call('hlen', 'not-of-app')", "0"];
  for (let round = 0; round < 3; round++) {
    expect(await fixture.ask(...request)).toBe(0);
    expect(passes(await client.ask(...request))).toBe(false);
  }
});
