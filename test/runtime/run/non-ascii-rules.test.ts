/** Names and rules are bytes. UTF-8 text contains bytes that are spaces or capitals in Latin-1. */
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { formatAclFile, parseAclFile } from "../../../src/execution/access/acl-file.ts";
import { unconfiguredUsers } from "../../../src/runtime/run/access.ts";
import { RunningNode } from "../../../src/runtime/run/running-node.ts";
import { rightsInScripts } from "../../../src/servers/redis/scripts/script-rights.ts";
import { binaryFromText } from "../../../src/storage/shard-codec/binary-text.ts";
import { RespClient } from "../../support/resp-client.ts";

const WORDS = ["città", "Россия", "张", "así", "müller"];

let running: RunningNode;
beforeAll(async () => {
  running = await RunningNode.open({ port: 0, respPort: 0, httpPort: 0, shards: 1 }, {});
});
afterAll(() => running.shutdown.close());

const setUser = (name: string, ...rules: string[]) =>
  running.settings.setUser(binaryFromText(name), rules.map(binaryFromText), "by a test");

function localUser(...rules: string[]) {
  const users = unconfiguredUsers();
  expect(users.set("app", rules.map(binaryFromText))).toBeNull();
  return { user: users.find("app"), rights: users.rights };
}

it.each(WORDS)("%s can name a user, its keys and its channels", async (word) => {
  await setUser(word, "on", ">pw", `~${word}`, `&${word}`, "+@all");
  const client = await RespClient.open(running.servers.respAddress.port);
  onTestFinished(() => client.close());
  await client.ask("AUTH", word, "pw");
  expect(await client.ask("ACL", "SETUSER", `local-${word}`)).toBe("OK");
  expect(await client.ask("PUBLISH", word, "")).toBe(0);
  expect(await client.ask("EVAL", "return redis.call('incr', KEYS[1])", "1", word)).toBe(1);
  const headers = { authorization: `Basic ${Buffer.from(`${word}:pw`).toString("base64")}` };
  const response = await fetch(`http://127.0.0.1:${running.servers.httpAddress.port}/kv/other`, { headers });
  expect((await response.json()).message).toContain(`user ${word}:`);
});

it.each(WORDS)("rules that end in %s are listed and saved as they were given", (word) => {
  const { user, rights } = localUser(`~${word}`, `&${word}`, `+GET|${word}`);
  const [saved] = parseAclFile(formatAclFile([user]), rights).users;
  expect(String(saved)).toContain(binaryFromText(`~${word} resetchannels &${word} -@all +get|${word}`));
  expect(saved.mayRun("get", binaryFromText(word))).toBe(true);
});

it("a first argument that release 0.3.0 stored in Latin-1 lower case still applies", () => {
  const { user } = localUser();
  user.apply(binaryFromText("+get|müller").toLowerCase());
  expect(user.mayRun("get", binaryFromText("müller"))).toBe(true);
});

it("scripts carry such patterns", () => {
  const { user } = localUser("~città:*", "~a:*", "&张", "&b", "+@all");
  expect(rightsInScripts(user)).toContain(binaryFromText("~città:*"));
});
