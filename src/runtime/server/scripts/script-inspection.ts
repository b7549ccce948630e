/** This node's replies to the commands of a script that ask about the server. @see ScriptOrder.inspect */
import { type Reply, refusal } from "../../../storage/shard/reply.ts";
import type { Client } from "../client.ts";
import type { CommandEntry } from "../command-table.ts";
import { infoText, wantedSections } from "../info-text.ts";
import { Request } from "../request.ts";

/** A step takes about 20 ns. */
const INFO_STEPS = 50_000;
const STEPS_PER_ITEM = 10;

interface Inspection {
  readonly reply: Reply;
  readonly steps: number;
}

/** A script may run several times before it commits, and must take the same path each time. So the results are kept. */
export function inspectorFor(client: Client): (args: readonly string[]) => Inspection {
  let results: Map<string, Inspection> | undefined;
  return (args) => {
    const id = JSON.stringify(args);
    results ??= new Map();
    const result = results.get(id) ?? inspect(client, args);
    results.set(id, result);
    return result;
  };
}

function inspect(client: Client, args: readonly string[]): Inspection {
  const { services } = client;
  const { messages, commands, clients, clock } = services;
  const [name, first = ""] = args;
  const stepsOf = (...kinds: readonly Parameters<typeof messages.names>[0][]): number =>
    kinds.reduce((steps, kind) => steps + STEPS_PER_ITEM * messages.names(kind, null).size, 0);
  if (name === "publish") return { reply: messages.receivers("channel", first), steps: stepsOf("pattern") };
  if (name === "spublish") return { reply: messages.receivers("shard-channel", first), steps: 0 };
  const steps =
    /numsub$/i.test(first) && name === "pubsub" ? 0 : stepsOf("channel", "pattern", "shard-channel");
  if (name === "info") {
    // Counting the keys would lock every shard.
    const reply = infoText(services, wantedSections(args.slice(1)), "unknown");
    return { reply, steps: steps + INFO_STEPS + STEPS_PER_ITEM * clients.size };
  }
  const request = new Request(client, commands.find("pubsub") as CommandEntry, args, clock.nowMs(), {
    settled: () => {},
  });
  request.run();
  return { reply: request.errorText === null ? request.value : refusal(request.errorText), steps };
}
