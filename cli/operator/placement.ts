/** `crema placement ...`: the rules that keep keys with a common prefix on one shard. */
import type { SettingsChange } from "../../src/index.ts";
import { JSON_FLAG, type OperatorCommand } from "./command.ts";
import { changeText } from "./config.ts";
import { writeOutcome } from "./outcome.ts";

export const placementListCommand: OperatorCommand = {
  name: "placement list",
  usage: "",
  meaning: "list the placement rules",
  flags: [JSON_FLAG],
  examples: [],
  async run(given, context) {
    const patterns = await context.cluster.read<readonly string[]>("/placement");
    writeOutcome(given, context, patterns, patterns.join("\n") || "no placement rules");
    return 0;
  },
};

export const placementAddCommand: OperatorCommand = {
  name: "placement add",
  usage: "<pattern>",
  meaning: "keep keys with the same matching prefix on one shard",
  flags: [JSON_FLAG],
  examples: [["$0 placement add 'bull:*:'", "keep the keys of each BullMQ queue together"]],
  run: changing("add"),
};

export const placementRemoveCommand: OperatorCommand = {
  name: "placement remove",
  usage: "<pattern>",
  meaning: "remove a placement rule",
  flags: [JSON_FLAG],
  examples: [],
  run: changing("remove"),
};

function changing(action: "add" | "remove"): OperatorCommand["run"] {
  return async (given, context) => {
    const { pattern = "" } = given.positional;
    const result = await context.cluster.post<SettingsChange>(`/placement/${action}`, { pattern });
    writeOutcome(given, context, result, await changeText(result, context.cluster));
    return 0;
  };
}
