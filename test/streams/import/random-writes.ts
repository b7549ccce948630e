/** Fills a source with every kind of value, by every kind of command. */
import { Random } from "../../../src/foundation/base/random.ts";
import { drawCommands } from "../../integration/drawn-commands.ts";
import { RespClient } from "../../support/resp-client.ts";

/** Random commands of all kinds that do not block, and after each a push that must arrive exactly once. */
export async function writeAtRandom(
  port: number,
  seed: number,
  rounds: number,
  keys = ["a", "b", "c"],
): Promise<void> {
  const random = new Random(seed);
  const [client, counter] = [await RespClient.open(port), await RespClient.open(port)];
  await counter.send("SELECT", "2");
  for (let round = 0; round < rounds; round++) {
    const commands = drawCommands(random, keys).filter((args) => !/^B[LRZ]| BLOCK /.test(args.join(" ")));
    await Promise.all([
      ...commands.map((args) => client.send(...args)),
      counter.send("RPUSH", "log", `${seed}.${round}`),
    ]);
  }
  client.close();
  counter.close();
}
