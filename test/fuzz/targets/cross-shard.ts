/**
 * Cross-shard execution against one shard, on real nodes. The same commands, alone, in pipelines, in MULTI and in scripts, go to a node with one
 * shard and to a cluster in which half of the shards are on another node. Replies and stored data must be equal.
 */
import { deepStrictEqual } from "node:assert";
import { DATA_COMMANDS } from "../../../src/execution/commands/command-table.ts";
import { Random } from "../../../src/foundation/base/random.ts";
import { CremaNode } from "../../../src/index.ts";
import { RespClient, RespError, type RespValue } from "../../support/resp-client.ts";
import { describe, generate, mutate, pick, TEMPLATES } from "../commands/generator.ts";
import { fillCommands, OrdinaryValues } from "../commands/values.ts";
import type { Target } from "../target.ts";

/** Their results depend on time or chance, or on the order of a set. */
const UNCOMPARABLE =
  /rand|scan|^spop|expire|ttl$|^(h|m|p)?(get|set)ex$|^set$|^x(add|info|pending|claim|autoclaim)|dump|restore|object|^time|^debug|^function|^swapdb|^select|^flushall/;
const UNORDERED = /^(s(members|inter|union|diff)|h(keys|vals|getall)|keys|sort(_ro)?)$/i;
const SPECS = DATA_COMMANDS.filter(({ name }) => !UNCOMPARABLE.test(name));
const templatesOf = (specs: typeof SPECS) =>
  TEMPLATES.filter(({ words }) => specs.some(({ name }) => name === words[0]));
const ALL = templatesOf(SPECS);
const WITH_SEVERAL_KEYS = templatesOf(
  SPECS.filter(({ firstKey, lastKey, findKeys }) => findKeys !== undefined || firstKey !== lastKey),
);
/** Each command is preceded by its length. No key but the first is declared. */
const SCRIPT = `local replies, at = {}, 1
while at <= #ARGV do
  local count = tonumber(ARGV[at])
  replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, at + count))
  at = at + count + 1
end
return replies -- `;

let opening: Promise<{ nodes: CremaNode[]; clients: RespClient[] }> | null = null;

async function open() {
  const options = { port: 0, respPort: 0, replicationFactor: 1 };
  const alone = await CremaNode.open({ ...options, shards: 1 });
  const first = await CremaNode.open({ ...options, shards: 6 });
  const second = await CremaNode.open({ ...options, shards: 6, seeds: [first.clusterAddress] });
  const nodes = [alone, first, second];
  for (const node of nodes) await node.waitUntilReady();
  return { nodes, clients: await Promise.all(nodes.map((node) => RespClient.open(node.respAddress.port))) };
}

function drawCommand(random: Random, mayWait: boolean): string[] {
  const values = new OrdinaryValues(random);
  for (;;) {
    const template = pick(random, random.nextBelow(2) === 0 ? ALL : WITH_SEVERAL_KEYS);
    const valid = generate(template, values, random);
    const args = random.nextBelow(12) === 0 ? mutate(valid, values, random) : valid;
    const spec = SPECS.find(({ name }) => name === args[0]);
    const isSortOfSet = args[0].startsWith("sort") && args.includes("BY") && args[1].startsWith("set");
    if (args.includes("") && spec?.firstKey !== spec?.lastKey) continue;
    // The other subcommands describe the process.
    if (args[0] === "memory" && args[1] !== "usage") continue;
    if (!isSortOfSet && (mayWait || spec?.mayWait?.(args) !== true)) return args;
  }
}

function comparable(args: readonly string[], reply: RespValue): unknown {
  if (reply instanceof RespError) return `error: ${reply.message}`;
  if (!Array.isArray(reply)) return reply;
  const members = reply.map((member) => comparable([""], member));
  return UNORDERED.test(args[0]) ? members.map(String).sort() : members;
}

async function ask(client: RespClient, form: string, commands: readonly string[][], script: string) {
  const scripted = () => [
    "EVAL",
    script,
    "1",
    "list:0",
    ...commands.flatMap((args) => [`${args.length}`, ...args]),
  ];
  let replies: RespValue;
  if (form === "pipeline") replies = await Promise.all(commands.map((args) => client.sendAll(args)));
  else if (form === "script") replies = await client.sendAll(scripted());
  else {
    const queued = form === "multi" ? commands : [["INCR", "string:2"], scripted()];
    replies = (await Promise.all([["MULTI"], ...queued, ["EXEC"]].map((args) => client.sendAll(args)))).at(
      -1,
    );
    if (form !== "multi" && Array.isArray(replies)) replies = replies[1];
  }
  return Array.isArray(replies)
    ? replies.map((reply, at) => comparable(commands[at], reply))
    : comparable([""], replies);
}

async function contentsOf(client: RespClient) {
  const keys = ((await client.ask("KEYS", "*")) as string[]).sort();
  const contentOf = async (key: string) => {
    // The digest of a stream includes when its consumers were seen.
    const isStream = (await client.ask("TYPE", key)) === "stream";
    const value = isStream ? client.ask("XRANGE", key, "-", "+") : client.ask("DEBUG", "DIGEST-VALUE", key);
    return [key, await value, (await client.ask("TTL", key)) !== -1];
  };
  return Promise.all(keys.map(contentOf));
}

export const target: Target = {
  name: "cross-shard",
  weight: 3,
  quickSeeds: 2,
  async run(seed) {
    opening ??= open();
    const [alone, ...spread] = (await opening).clients;
    const random = new Random(seed, 0xc055);
    // Collections above 16 KiB stay on their node.
    const [count, bytes] = pick(random, [
      [4, 2],
      [4, 2],
      [200, 100],
    ]);
    const fills = [["FLUSHALL"], ...fillCommands(random, count, bytes, false)];
    for (const type of ["string", "hyperloglog", "list", "set", "sorted-set"])
      fills.push(["EXPIRE", `${type}:0`, "9999"]);
    for (const client of [alone, spread[0]]) await Promise.all(fills.map((args) => client.sendAll(args)));
    for (let round = 0; round < 60; round++) {
      const form = pick(random, ["pipeline", "multi", "script", "script in multi"]);
      const commands = Array.from({ length: random.nextBetween(1, 6) }, () =>
        drawCommand(random, form !== "pipeline"),
      );
      // A script that the node has not seen starts on one shard, and is undone there.
      const script = SCRIPT + (random.nextBelow(2) === 0 ? "" : `${seed} ${round}`);
      const shown = `${form}: ${commands.map(describe).join(" | ")}`;
      const expected = await ask(alone, form, commands, script);
      const replies = await ask(pick(random, spread), form, commands, script);
      const differs = (reply: unknown) => JSON.stringify(reply)?.slice(0, 600);
      deepStrictEqual(replies, expected, `${shown}\n${differs(replies)}\ninstead of ${differs(expected)}`);
      deepStrictEqual(await contentsOf(spread[0]), await contentsOf(alone), `data after ${shown}`);
    }
  },
  async close() {
    const opened = await opening;
    for (const client of opened?.clients ?? []) client.close();
    for (const node of opened?.nodes ?? []) await node.terminate();
    opening = null;
  },
};
