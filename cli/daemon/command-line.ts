/**
 * The command line of `crema-node`, read by the parser of yargs and judged here: an unknown flag is refused by name, together with
 * the nearest one there is.
 */
import parser, { type Arguments } from "yargs-parser";
import { didYouMean } from "../nearest-name.ts";
import { packageVersion } from "../package-version.ts";
import { UsageError } from "../usage-error.ts";
import { environmentName, FLAG_NAMES, FLAGS, type FlagValues, readFlag, SECRET_FLAGS } from "./flags.ts";
import { helpText } from "./help-text.ts";

/** What the parser says beside the flags. */
const NOT_FLAGS: ReadonlySet<string> = new Set(["_", "help", "h", "version", "v"]);

/**
 * Reads `argv` (without node and script). `--help` and `--version` print and end the process with 0.
 * Throws `UsageError` naming the flag for anything it does not understand.
 */
export function readCommandLine(argv: readonly string[]): FlagValues {
  const parsed = parse(argv);
  if (parsed.version === true) {
    process.stdout.write(`${packageVersion()}\n`);
    process.exit(0);
  }
  if (parsed.help === true) {
    process.stdout.write(`${helpText()}\n`);
    process.exit(0);
  }
  const positional = parsed._[0];
  if (positional !== undefined)
    throw new UsageError(`unexpected argument '${positional}'; options start with --`);
  const values: FlagValues[] = [];
  for (const [name, value] of Object.entries(parsed)) {
    if (NOT_FLAGS.has(name) || value === undefined) continue;
    const flag = FLAG_NAMES.find((known) => known === name);
    if (flag === undefined) {
      const dashes = name.length === 1 ? "-" : "--";
      throw new UsageError(`unknown flag ${dashes}${name}${didYouMean(name, FLAG_NAMES, "--")}`);
    }
    if (SECRET_FLAGS.has(flag))
      throw new UsageError(
        `--${flag} would be visible to all users of this machine: set ${environmentName(flag)}, or "${flag}" in the --config file`,
      );
    const texts = (Array.isArray(value) ? value : [value]).map(String);
    values.push(readFlag(flag, assignedToSwitch(argv, flag, value) ?? texts, `--${flag}`));
  }
  return Object.assign({}, ...values);
}

/** The text after `--flag=` if that is the last use of a switch. The parser takes every text but "true" for false. */
function assignedToSwitch(argv: readonly string[], flag: string, value: unknown): readonly string[] | null {
  const last = argv.findLast((word) => word === `--${flag}` || word.startsWith(`--${flag}=`));
  return typeof value === "boolean" && last?.includes("=") ? [last.slice(last.indexOf("=") + 1)] : null;
}

function parse(argv: readonly string[]): Arguments {
  const names = (switches: boolean) =>
    FLAG_NAMES.filter((name) => (FLAGS[name].placeholder === null) === switches);
  const { argv: parsed, error } = parser.detailed([...argv], {
    string: names(false),
    boolean: [...names(true), "help", "version"],
    alias: { help: ["h"], version: ["v"] },
    configuration: {
      "boolean-negation": false,
      "camel-case-expansion": false,
      "dot-notation": false,
      "parse-numbers": false,
      "parse-positional-numbers": false,
    },
  });
  if (error !== null) throw new UsageError(error.message);
  return parsed;
}
