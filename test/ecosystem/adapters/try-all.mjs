/** Tries each adapter in the package that it is for, all on one node, and says which ones did their job. */
import { CremaNode } from "crema-node";

const node = await CremaNode.open({ port: 0, shards: 16 });
for (const name of process.argv.slice(2)) {
  const { attempt } = await import(`./${name}.mjs`);
  await attempt(node);
  console.log(name);
}
await node.close();
