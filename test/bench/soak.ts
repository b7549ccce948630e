/**
 * `npm run bench -- soak`: a durable node is overwritten with fifty times its data, with one shard and with 16. It prints the peaks of disk
 * and resident memory, plots both over time, and fails if they exceed the sizing rules of the manual.
 */
import { writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { exitInOrder, expectBuilt, understood, wholeNumber } from "./command-line.ts";
import { type Panel, plotSvg } from "./plots/plot.ts";
import { allowedBy } from "./soak/sizing-rules.ts";
import { MIB, peak, runSoak, type SoakResult } from "./soak/soak-run.ts";

const USAGE =
  "npm run bench -- soak [--mib 64] [--rounds 50] [--value-bytes 16384] [--shards 1,16] [--checkout DIRECTORY] [--plot FILE]";
/** Each point of the plot is the peak of its interval. */
const POINTS = 100;

const { shardCounts, plot, ...options } = understood(() => {
  const { values } = parseArgs({
    options: {
      mib: { type: "string", default: "64" },
      rounds: { type: "string", default: "50" },
      "value-bytes": { type: "string", default: "16384" },
      shards: { type: "string", default: "1,16" },
      checkout: { type: "string", default: "." },
      plot: { type: "string" },
    },
  });
  return {
    dataBytes: wholeNumber("--mib", values.mib) * MIB,
    rounds: wholeNumber("--rounds", values.rounds),
    valueBytes: wholeNumber("--value-bytes", values["value-bytes"]),
    shardCounts: values.shards.split(",").map((text) => wholeNumber("--shards", text)),
    checkout: values.checkout,
    plot: values.plot,
  };
}, USAGE);
expectBuilt();
exitInOrder();

const { dataBytes, rounds } = options;
const allowed = allowedBy(dataBytes);
const mebibytes = (bytes: number): string => `${Math.round(bytes / MIB)} MiB`;
const results = new Map<number, SoakResult>();
console.log(
  "| shards | peak disk, first and second half | peak resident memory, first and second half | writes | processor time per write |",
);
console.log("|---|---|---|---|---|");
for (const shards of shardCounts) {
  const result = await runSoak({ ...options, shards });
  results.set(shards, result);
  const { samples, writesPerSecond, microsecondsPerWrite } = result;
  const halves = (of: keyof typeof allowed): string =>
    `${mebibytes(peak(samples, of, 0, rounds / 2))}, ${mebibytes(peak(samples, of, rounds / 2))}`;
  const rate = `${Math.round(writesPerSecond).toLocaleString("en")}/s`;
  console.log(
    `| ${shards} | ${halves("diskBytes")} | ${halves("residentBytes")} | ${rate} | ${microsecondsPerWrite.toFixed(1)} µs |`,
  );
  if (
    peak(samples, "diskBytes") > allowed.diskBytes ||
    peak(samples, "residentBytes") > allowed.residentBytes
  )
    process.exitCode = 1;
}
console.log(`| sizing rule | ${mebibytes(allowed.diskBytes)} | ${mebibytes(allowed.residentBytes)} | | |`);

if (plot !== undefined) {
  const svg = plotSvg({
    title: `A durable node with ${mebibytes(dataBytes)} of data that is overwritten`,
    label: "bytes written, as a multiple of the data",
    sizeText: String,
    isSeries: true,
    panels: [panelOf("diskBytes", "disk, MiB"), panelOf("residentBytes", "resident memory, MiB")],
  });
  writeFileSync(plot, svg);
}

function panelOf(of: keyof typeof allowed, label: string): Panel {
  const step = rounds / POINTS;
  const lines = Array.from(results, ([shards, { samples }]) => ({
    name: shards === 1 ? "1 shard" : `${shards} shards`,
    points: Array.from({ length: POINTS }, (_, at) => ({
      size: (at + 1) * step,
      value: peak(samples, of, at * step, (at + 1) * step) / MIB,
    })).filter(({ value }) => value > 0),
  }));
  const rule = {
    name: "sizing rule",
    points: [0, rounds].map((size) => ({ size, value: allowed[of] / MIB })),
  };
  return { label, scale: "linear", lines: [...lines, rule] };
}
