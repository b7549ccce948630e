/**
 * Every command of the table with extreme sizes, counts and offsets: alone, repeated in a transaction, and in the loop of a script. It goes
 * through the real Redis server to two replicas, which check each other and the meter (commands/replica-pair.ts).
 */
import { ok } from "node:assert/strict";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { Random } from "../../../src/foundation/base/random.ts";
import { UNVERSIONED_RULES } from "../../../src/storage/shard/current-entry.ts";
import { openRespDoor } from "../../servers/redis/resp-fixture.ts";
import { NEWEST_RULES } from "../../support/entry-rules.ts";
import { DiscardingClient } from "../commands/discarding-client.ts";
import {
  describe,
  generate,
  isAboutData,
  mutate,
  pick,
  REQUEST_TEMPLATES,
  type Template,
} from "../commands/generator.ts";
import { IS_TRACED, ReplicaPair } from "../commands/replica-pair.ts";
import { ExtremeValues, fillCommands } from "../commands/values.ts";
import type { Target } from "../target.ts";

const REQUESTS = 25;
const LIMITS = { bytesMax: 24 * 2 ** 20, keysMax: 50_000 };
/** Heap that is in use beside the data: changes kept for watchers, the last replies, compiled code. */
const HEAP_BESIDE_BYTES = 40 * 2 ** 20;
/** Spare and partly filled segments, and garbage that is not worth compacting. */
const OFF_HEAP_BESIDE_BYTES = 3 * 2 ** 20;
/** Members of each collection, and bytes of each member. */
const SHAPES = [
  [5, 1],
  [200, 8],
  [3_000, 8],
  [20_000, 8],
  [2_000, 300],
  [12, 70_000],
  [2, 500_000],
] as const;
const LOOP = "for i = 1, ARGV[1] do redis.pcall(unpack(ARGV, 2)) end";

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc");

const ofData = REQUEST_TEMPLATES.filter(isAboutData);

function heapInUse(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed;
}

/** The commands of one request. Without a meter, repeating an expensive command may take many seconds, so that is left out. */
function requestOf(
  template: Template,
  values: ExtremeValues,
  random: Random,
  isMetered: boolean,
): string[][] {
  values.beginRequest();
  const valid = generate(template, values, random);
  const args = random.nextBelow(10) === 0 ? mutate(valid, values, random) : valid;
  const bytes = args.reduce((sum, arg) => sum + arg.length + 8, 0);
  const way = isMetered && ofData.includes(template) && args.length < 5_000 ? random.nextBelow(6) : -1;
  if (way === 0 || way === 1)
    return [["EVAL", LOOP, "1", "string:0", pick(random, ["3", "300", "100000"]), ...args]];
  if (way !== 2) return [args];
  const times = Math.min(pick(random, [2, 50, 3_000]), Math.ceil(2 ** 21 / bytes));
  return [["MULTI"], ...Array.from({ length: times }, () => args), ["EXEC"]];
}

export const target: Target = {
  name: "commands",
  weight: 8,
  quickSeeds: 2,
  // Two replicas, the server and the client share the process.
  heapMb: 640,
  async run(seed) {
    const random = new Random(41, seed);
    const isMetered = random.nextBelow(5) > 0;
    const heapBefore = heapInUse();
    const pair = new ReplicaPair(isMetered ? { ...NEWEST_RULES, ...LIMITS } : UNVERSIONED_RULES);
    const server = await openRespDoor({ shards: 1, createShard: () => pair });
    const client = new DiscardingClient(server.server.address.port);
    const values = new ExtremeValues(random);
    const send = async (commands: string[][]): Promise<void> => {
      const text = `${describe(commands[commands.length > 1 ? 1 : 0] as string[])}${commands.length > 1 ? ` x ${commands.length - 2} in MULTI` : ""}`;
      if (IS_TRACED) console.log(text);
      await client.send(commands);
      server.door.asked.length = 0;
      const failure = pair.failure ?? server.log.find(({ level }) => level === "error");
      if (failure !== undefined) throw new Error(text, { cause: failure });
    };
    try {
      if (random.nextBelow(4) === 0) await send([["CONFIG", "SET", "list-compress-depth", "1"]]);
      const [count, bytes] = pick(random, SHAPES);
      for (const command of fillCommands(random, count, bytes)) await send([command]);
      for (let done = 0; done < REQUESTS && pair.machine.accountedBytes < 2 * LIMITS.bytesMax; done++) {
        const template = pick(random, random.nextBelow(8) === 0 ? REQUEST_TEMPLATES : ofData);
        await send(requestOf(template, values, random, isMetered));
        if (random.nextBelow(12) === 0) pair.compareAndRestore();
      }
      // A last short reply replaces the one that the session keeps.
      client.close();
      await send([["DEL", "nothing"]]);
      const used = heapInUse() - heapBefore;
      ok(
        used <= 1.2 * pair.heapBytes + HEAP_BESIDE_BYTES,
        `${used} bytes of heap are in use, ${pair.heapBytes} are accounted`,
      );
      const { offHeapBytes, accountedBytes } = pair.machine;
      ok(
        offHeapBytes <= 1.6 * accountedBytes + OFF_HEAP_BESIDE_BYTES,
        `${offHeapBytes} bytes outside the heap are in use, ${accountedBytes} are accounted`,
      );
      pair.compareAndRestore();
    } finally {
      client.close();
      await server.close();
    }
  },
};
