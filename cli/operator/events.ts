/**
 * `crema events`: what one node sees happen, as it happens.
 */
import { describeEvent } from "../../src/index.ts";
import { isWorkerDetail } from "../../src/status/events/event-subject.ts";
import { JSON_FLAG, type OperatorCommand } from "./command.ts";

export const eventsCommand: OperatorCommand = {
  name: "events",
  usage: "",
  meaning: "print the node's membership, election and replica events until Ctrl-C",
  flags: [JSON_FLAG],
  examples: [["$0 events --json", "print one JSON object per line"]],
  async run(given, { cluster, colours, stdout }) {
    for await (const event of cluster.events()) {
      if (given.flags.json === undefined && isWorkerDetail(event)) continue;
      const time = new Date().toTimeString().slice(0, 8);
      const line =
        given.flags.json === undefined
          ? `${colours.dim(time)}  ${describeEvent(event)}`
          : JSON.stringify(event);
      stdout.write(`${line}\n`);
    }
    process.stderr.write(`crema: ${cluster.address} closed the stream\n`);
    return 1;
  },
};
