/** The process in which a target runs: it receives one seed at a time and answers with the finding, if any. */
import { inspect } from "node:util";
import { loadTarget } from "./target.ts";

const [folder = "", name = ""] = process.argv.slice(2);
const target = await loadTarget(folder, name);

process.on("message", async (seed: number) => {
  try {
    await target.run(seed);
    process.send?.({ finding: null });
  } catch (error) {
    process.send?.({ finding: inspect(error, { maxStringLength: 2_000 }).slice(0, 8_000) });
  }
});
process.on("disconnect", async () => {
  await target.close?.();
  process.exit(0);
});
process.send?.({ finding: null });
