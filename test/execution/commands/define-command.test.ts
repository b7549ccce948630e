import { expect, test } from "vitest";
import { SHARD_COMMANDS } from "../../../src/execution/commands/command-table.ts";
import { Random } from "../../../src/foundation/base/random.ts";
import { UNTOLD } from "../../../src/storage/shard/change.ts";
import { COMMON_EVENTS } from "../../../src/storage/shard/effects/key-events.ts";
import { KeyEventNames } from "../../../src/streams/changes/keyspace-events.ts";
import { generate, pick, TEMPLATES } from "../../fuzz/commands/generator.ts";
import { OrdinaryValues } from "../../fuzz/commands/values.ts";
import { watchMachine } from "../../support/watch-machine.ts";
import { CallDriver } from "./call-driver.ts";

test("a command that executes in the shard publishes only events that it declares", () => {
  const random = new Random(1, 1);
  const values = new OrdinaryValues(random);
  const names = new KeyEventNames(SHARD_COMMANDS);
  const writes = TEMPLATES.filter(({ words }) => SHARD_COMMANDS.find(words[0])?.flags.includes("write"));
  const shard = new CallDriver();
  const published: string[] = [];
  watchMachine(
    shard.machine,
    (change) => void published.push(...names.eventsOf(change)),
    (_, note) => void published.push(note),
  );
  const seen = new Set<string>();
  for (let round = 0; round < 10_000; round++) {
    const args = generate(pick(random, writes), values, random);
    // A large offset would build a large string.
    if (args.some((arg) => /\d{7}/.test(arg))) continue;
    shard.callWith(args);
    const declared = [...COMMON_EVENTS, ...(SHARD_COMMANDS.find(args[0])?.notifies ?? [])];
    for (const event of published.splice(0)) {
      expect([UNTOLD, ...declared.map(({ name }) => name)], args.join(" ")).toContain(event);
      seen.add(event);
    }
  }
  expect(seen.size).toBeGreaterThan(25);
});
