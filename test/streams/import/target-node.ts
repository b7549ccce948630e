/** Real nodes as targets of an import. */
import { afterAll, beforeEach } from "vitest";
import { TestCluster } from "../../integration/harness.ts";
import { NodeProcess } from "../../integration/node-process.ts";
import { clientAt } from "./redis-process.ts";

/** A node that ends with its test. */
export async function startNode(flags: Record<string, string>): Promise<NodeProcess> {
  return (await new TestCluster().start(1, flags))[0] as NodeProcess;
}

/** One node for all tests of a file. Each finds it empty and without a memory limit. */
export function sharedNode(flags: Record<string, string> = {}): NodeProcess {
  const node = new NodeProcess("shared node", flags);
  afterAll(() => node.kill());
  beforeEach(async ({ onTestFailed }) => {
    onTestFailed(() => void process.stderr.write(`${node.tail()}\n`));
    await node.untilReady();
    const crema = clientAt(node.respPort);
    await crema.config("SET", "maxmemory", "0", "max-entries", "0", "maxmemory-policy", "noeviction");
    await crema.flushall();
    await crema.function("FLUSH");
  });
  return node;
}
