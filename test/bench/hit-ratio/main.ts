/** Hit ratios of the eviction policies beside exact LRU and a real redis-server. */
import { parseArgs } from "node:util";
import { exitInOrder, expectBuilt, understood, wholeNumber } from "../command-line.ts";
import { compareAtEqualMemory } from "./equal-memory.ts";
import { compareOnTraces, readTraces } from "./traces.ts";

const USAGE = `npm run bench -- hit-ratio [options]

  --traces FOLDER   hit ratio by cache size on each *.txt or *.txt.gz file, with one key per line
  --svg FOLDER      with --traces: write the plot hit-ratio.svg there
  --memory MIB      a node with this --max-memory against redis-server with the same resident memory; needs Linux`;

const { traces, svg, mebibytes } = understood(() => {
  const { traces, svg, memory } = parseArgs({
    options: { traces: { type: "string" }, svg: { type: "string" }, memory: { type: "string" } },
  }).values;
  if (traces === undefined && memory === undefined) throw new RangeError("give --traces or --memory");
  if (traces === undefined && svg !== undefined) throw new RangeError("--svg needs --traces");
  return {
    traces: traces === undefined ? null : readTraces(traces),
    svg,
    mebibytes: memory === undefined ? null : wholeNumber("memory", memory),
  };
}, USAGE);

exitInOrder();
if (mebibytes !== null) expectBuilt();
if (traces !== null) await compareOnTraces(traces, svg);
if (mebibytes !== null) await compareAtEqualMemory(mebibytes);
