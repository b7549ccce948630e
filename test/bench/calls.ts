/** `npm run bench -- calls` prints the function calls, messages and log entries of each operation of `counts/operations.ts`. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { exitInOrder, understood, wholeNumber } from "./command-line.ts";
import { callsOf, countOperations, OPERATIONS, WORKLOADS } from "./counts/operations.ts";
import { table } from "./table.ts";

const USAGE = `npm run bench -- calls [options]
  --checkout DIR  the built checkout whose nodes run; default this one
  --only PATTERN  operations whose name matches this regular expression
  --operations N  repetitions of each operation; default ${OPERATIONS}
  --top N         also lists the N most frequently called functions of each operation`;

const given = understood(readArguments, USAGE);
exitInOrder();
const rows: string[][] = [];
for (const [name, counts] of await countOperations(given.checkout, given.workloads, given.operations)) {
  // The functions and files of a row are those that run for at least every second operation.
  const usual = [...counts.functions]
    .filter(([, calls]) => calls >= 0.5)
    .sort(([, one], [, other]) => other - one);
  const files = new Set(usual.map(([place]) => place.slice(0, place.lastIndexOf("@"))));
  const sizes = [callsOf(counts), usual.length, files.size].map((n) => Math.round(n).toLocaleString("en"));
  rows.push([name, ...sizes, counts.messages.toFixed(1), counts.entries.toFixed(1)]);
  const top = usual.slice(0, given.top).map(([place, calls]) => [place, calls.toFixed(1)]);
  if (top.length > 0) console.log(`${table([name, "calls"], top)}\n`);
}
console.log(table(["operation", "calls", "functions", "files", "messages", "log entries"], rows));

function readArguments() {
  const { values } = parseArgs({
    options: {
      checkout: { type: "string", default: "." },
      only: { type: "string", default: "" },
      operations: { type: "string", default: String(OPERATIONS) },
      top: { type: "string" },
    },
  });
  if (!existsSync(join(values.checkout, "dist/cli/crema-node.js")))
    throw new RangeError(`${values.checkout} is not a built checkout`);
  const workloads = WORKLOADS.filter(({ name }) => new RegExp(values.only, "i").test(name));
  if (workloads.length === 0) throw new RangeError(`no operation matches ${values.only}`);
  const operations = wholeNumber("--operations", values.operations);
  const top = values.top === undefined ? 0 : wholeNumber("--top", values.top);
  return { checkout: values.checkout, workloads, operations, top };
}
