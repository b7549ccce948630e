/** `npm run bench -- local`: the embedded stores against lru-cache and lmdb-js. The rows are in `local/rows.ts`. */
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { exitInOrder, expectBuilt, understood, wholeNumber } from "./command-line.ts";
import type { Result } from "./local/rows.ts";
import { type Plot, plotSvg } from "./plots/plot.ts";
import { table } from "./table.ts";

const USAGE = "npm run bench -- local [--only PATTERN] [--keys N] [--rounds N] [--svg DIRECTORY]";
const SIZES = [100_000, 1_000_000];
const PLOT_SIZES = [1_000, 10_000, 100_000, 1_000_000];

expectBuilt();
exitInOrder();
const { only, keys, rounds, svg } = understood(() => {
  const { values } = parseArgs({
    options: {
      only: { type: "string", default: "" },
      keys: { type: "string" },
      rounds: { type: "string", default: "7" },
      svg: { type: "string" },
    },
  });
  return {
    only: new RegExp(values.only),
    keys: values.keys === undefined ? undefined : [wholeNumber("--keys", values.keys)],
    rounds: wholeNumber("--rounds", values.rounds),
    svg: values.svg,
  };
}, USAGE);
const { ROWS } = await import("./local/rows.ts");
const results = new Map<string, Result>();

const lines = Object.entries(ROWS)
  .filter(([name]) => only.test(name))
  .flatMap(([name, { against, unit, sizes = SIZES }]) =>
    (keys ?? sizes).map((size) => {
      const { ours, peer, ratio, note = "" } = resultOf(name, size);
      const figure = (value: number | null): string =>
        value === null ? "none" : `${value.toFixed(0)} ${unit}`;
      return [
        name,
        size.toLocaleString("en"),
        figure(ours),
        against,
        figure(peer),
        ratio?.toFixed(2) ?? "none",
        note,
      ];
    }),
  );
console.log(table(["work", "keys", "Crema", "against", "peer", "ratio", "note"], lines));
if (svg !== undefined) writeFileSync(join(svg, "local-keys.svg"), plotSvg(plot()));

function resultOf(name: string, size: number): Result {
  const id = `${name}, ${size} keys`;
  if (!results.has(id)) {
    console.error(id);
    const program = fileURLToPath(new URL("local/row-main.ts", import.meta.url));
    const output = execFileSync(process.execPath, [
      "--expose-gc",
      program,
      name,
      String(size),
      String(rounds),
    ]);
    results.set(id, JSON.parse(output.toString()));
  }
  return results.get(id) as Result;
}

function plot(): Plot {
  const line = (name: string, row: string, side: "ours" | "peer") => ({
    name,
    points: PLOT_SIZES.map((size) => ({ size, value: resultOf(row, size)[side] })),
  });
  const strings = "get, string key built per call";
  const panels = [
    [
      "bytes: ns per get",
      line("lru-cache", "get", "peer"),
      line("getInto", "get", "ours"),
      line("getPacked", "packed batches of 16", "ours"),
    ],
    ["strings: ns per get", line("lru-cache", strings, "peer"), line("get", strings, "ours")],
    [
      "shared: ns per get",
      line("lmdb-js", "shared get, fastest peer", "peer"),
      line("getInto", "shared get, fastest peer", "ours"),
    ],
  ] as const;
  return {
    title: "Embedded stores: processor time of a read (lower is better)",
    label: "keys of 16 bytes, with values of 64 bytes",
    sizeText: (size) => size.toLocaleString("en"),
    panels: panels.map(([label, ...all]) => ({ label, scale: "linear", lines: all })),
  };
}
