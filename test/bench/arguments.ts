/**
 * The command line of the benchmark.
 */
import { parseArgs } from "node:util";
import { type Shards, secondsOf, shardsOf, wholeNumber } from "./command-line.ts";

export interface BenchArguments {
  readonly json: boolean;
  readonly list: boolean;
  readonly readLeases: boolean;
  readonly pairs: number;
  readonly seconds: number;
  readonly warmUpSeconds: number;
  readonly shards: readonly Shards[];
  readonly only: RegExp;
  readonly profile: string | null;
  readonly svg: string | null;
}

export const USAGE = `npm run bench -- [options]
  --only PATTERN  rows whose name matches this regular expression, whatever the case
  --pairs N       pairs of measurements for each row; default 5, fewer are for trying
  --seconds S     length of one measurement; default 5
  --warm-up S     load on our nodes before the first row of each command or application; default 20
  --shards LIST   numbers of shards, or auto; all rows run for each; default 16
  --read-leases   our nodes run with read leases
  --json          [{ "name", "ours", "peer", "ratio", "unit", "shards" }] instead of tables
  --svg DIR       writes the plot of the applications, applications.svg, there
  --list          names of the rows
  --profile DIR   the first of our daemons leaves a .cpuprofile and its log with garbage collections there`;

const PAIRS_DEFAULT = "5";
const SECONDS_DEFAULT = "5";
const WARM_UP_DEFAULT = "20";

/** Throws `TypeError` or `RangeError` for what it does not understand. */
export function readArguments(argv: readonly string[]): BenchArguments {
  const { values } = parseArgs({
    args: [...argv],
    options: {
      json: { type: "boolean", default: false },
      list: { type: "boolean", default: false },
      "read-leases": { type: "boolean", default: false },
      pairs: { type: "string", default: PAIRS_DEFAULT },
      seconds: { type: "string", default: SECONDS_DEFAULT },
      "warm-up": { type: "string", default: WARM_UP_DEFAULT },
      shards: { type: "string", default: "16" },
      only: { type: "string", default: "" },
      profile: { type: "string" },
      svg: { type: "string" },
    },
  });
  return {
    json: values.json,
    list: values.list,
    readLeases: values["read-leases"],
    pairs: wholeNumber("--pairs", values.pairs),
    seconds: secondsOf("--seconds", values.seconds),
    warmUpSeconds: secondsOf("--warm-up", values["warm-up"]),
    shards: values.shards.split(",").map(shardsOf),
    only: new RegExp(values.only, "i"),
    profile: values.profile ?? null,
    svg: values.svg ?? null,
  };
}
