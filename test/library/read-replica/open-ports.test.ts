/** The passwords of single nodes do not protect a read replica. */
import { afterAll, beforeAll, expect, it } from "vitest";
import { CremaNode, CremaReplica } from "../../../src/index.ts";

let source: CremaNode;
beforeAll(async () => {
  source = await CremaNode.open({ port: 0, shards: 1, password: "pw", insecure: true });
});
afterAll(() => source.terminate());

it.each([
  [{ respPort: 0 }, true],
  [{ httpPort: 0 }, true],
  [{ respPort: 0, password: "pw" }, false],
  [{}, false],
])("a replica with %j warns that it needs no password: %s", async (options, warns) => {
  const lines: string[] = [];
  const onLog = (level: string, line: string) => void lines.push(`${level}: ${line}`);
  await (await CremaReplica.open({ replicaOf: [source.clusterAddress], ...options }, { onLog })).close();
  expect(lines.some((line) => /^warn: .*without a password/.test(line))).toBe(warns);
});
