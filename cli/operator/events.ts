/**
 * `crema events`: what one node sees happen, as it happens.
 */

import { isWorkerDetail } from "../../src/control/status/events/event-subject.ts";
import { labelsOf, mentionsId, type NodeLabels } from "../../src/control/status/node-labels.ts";
import { describeEvent, type NodeEvent } from "../../src/index.ts";
import { CommandFailed } from "../command-failed.ts";
import type { ClusterHttp } from "./cluster-http.ts";
import { JSON_FLAG, type OperatorCommand } from "./command.ts";

export const eventsCommand: OperatorCommand = {
  name: "events",
  usage: "",
  meaning: "print the node's membership, election and replica events until Ctrl-C",
  flags: [JSON_FLAG],
  examples: [["$0 events --json", "print one JSON object per line"]],
  async run(given, { cluster, colours, stdout }) {
    let labels: NodeLabels | null = null;
    const describe = async (event: NodeEvent): Promise<string> => {
      const text = describeEvent(event);
      if (!mentionsId(text)) return text;
      if (labels === null || event.type === "member-joined") labels = (await fetchLabels(cluster)) ?? labels;
      return labels?.within(text).message ?? text;
    };
    for await (const event of cluster.events()) {
      if (given.flags.json === undefined && isWorkerDetail(event)) continue;
      const time = new Date().toTimeString().slice(0, 8);
      const line =
        given.flags.json === undefined
          ? `${colours.dim(time)}  ${await describe(event)}`
          : JSON.stringify(event);
      stdout.write(`${line}\n`);
    }
    process.stderr.write(`crema: ${cluster.address} closed the stream\n`);
    return 1;
  },
};

/** null if the node gives no status, as when it is closing. Its events are then printed with ids. */
async function fetchLabels(cluster: ClusterHttp): Promise<NodeLabels | null> {
  try {
    return labelsOf(await cluster.status());
  } catch (error) {
    if (!(error instanceof CommandFailed)) throw error;
    return null;
  }
}
