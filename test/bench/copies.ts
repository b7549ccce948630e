/** `npm run bench -- copies` prints how often the nodes copy a value that is written. @see counts/copies.ts */
import { parseArgs } from "node:util";
import { exitInOrder, expectBuilt, understood } from "./command-line.ts";
import { copiesOf, countCopies, SIZES } from "./counts/copies.ts";
import { table } from "./table.ts";

const USAGE = `npm run bench -- copies [options]
  --sites  also lists the functions that copy`;

const given = understood(() => parseArgs({ options: { sites: { type: "boolean" } } }).values, USAGE);
expectBuilt();
exitInOrder();
const rows: string[][] = [];
for (const [name, sites] of await countCopies(".", Object.keys(SIZES))) {
  rows.push([name, copiesOf(sites).toFixed(1)]);
  const listed = sites
    .filter(([, copies]) => copies >= 0.05)
    .map(([site, copies]) => [site, copies.toFixed(1)]);
  if (given.sites) console.log(`${table([name, "copies"], listed)}\n`);
}
console.log(table(["operation", "copies"], rows));
