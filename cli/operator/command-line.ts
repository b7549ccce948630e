/**
 * The command line of `crema`: one table of commands, one way to refuse what is not in it.
 */

import yargs, { type Argv } from "yargs";
import { backupCommand } from "../backup/backup-command.ts";
import { restoreCommand } from "../backup/restore-command.ts";
import { importCommand } from "../import/import-command.ts";
import { localCommand } from "../local/local-command.ts";
import { didYouMean } from "../nearest-name.ts";
import { packageVersion } from "../package-version.ts";
import { checkReplicasCommand } from "../replica-check/check-replicas.ts";
import { reshardCommand } from "../reshard/reshard-command.ts";
import { demoCommand } from "../sim/demo-command.ts";
import { runCommand } from "../sim/run-command.ts";
import { scenarioCommand } from "../sim/scenario-command.ts";
import { UsageError } from "../usage-error.ts";
import { ACTIVITY_COMMANDS } from "./activity.ts";
import { changesCommand } from "./changes.ts";
import type { CommandArguments, CommandFlag, OperatorCommand } from "./command.ts";
import { configGetCommand, configSetCommand, configUnsetCommand } from "./config.ts";
import { debugCommand } from "./debug.ts";
import { eventsCommand } from "./events.ts";
import { healthCommand } from "./health.ts";
import { delCommand, getCommand, setCommand } from "./keys.ts";
import {
  keyspaceCreateCommand,
  keyspaceDropCommand,
  keyspaceListCommand,
  keyspaceRepairCommand,
} from "./keyspaces.ts";
import { joinCommand, leaveCommand } from "./membership.ts";
import { asksForOverview, OVERVIEW } from "./overview.ts";
import { passwordCommand } from "./password.ts";
import { placementAddCommand, placementListCommand, placementRemoveCommand } from "./placement.ts";
import { promoteCommand } from "./promote.ts";
import { rebalancePauseCommand, rebalanceResumeCommand, rebalanceStatusCommand } from "./rebalance.ts";
import { recoverCommand } from "./recover.ts";
import { secretCommand } from "./secret.ts";
import { membersCommand, shardsCommand, statusCommand } from "./show.ts";
import { upgradeCommand } from "./upgrade.ts";
import { userDeleteCommand, userListCommand, userSetCommand } from "./users.ts";

export const COMMANDS: readonly OperatorCommand[] = Object.freeze([
  localCommand,
  statusCommand,
  membersCommand,
  shardsCommand,
  healthCommand,
  getCommand,
  setCommand,
  delCommand,
  joinCommand,
  leaveCommand,
  recoverCommand,
  promoteCommand,
  checkReplicasCommand,
  upgradeCommand,
  secretCommand,
  passwordCommand,
  ...ACTIVITY_COMMANDS,
  eventsCommand,
  changesCommand,
  debugCommand,
  rebalanceStatusCommand,
  rebalancePauseCommand,
  rebalanceResumeCommand,
  reshardCommand,
  userSetCommand,
  userDeleteCommand,
  userListCommand,
  configGetCommand,
  configSetCommand,
  configUnsetCommand,
  placementAddCommand,
  placementRemoveCommand,
  placementListCommand,
  keyspaceCreateCommand,
  keyspaceListCommand,
  keyspaceDropCommand,
  keyspaceRepairCommand,
  backupCommand,
  restoreCommand,
  importCommand,
  demoCommand,
  runCommand,
  scenarioCommand,
]);

/** What the first word of all commands of two words stands for. */
export const COMMAND_GROUPS: Readonly<Record<string, string>> = Object.freeze({
  rebalance: "show, pause or resume rebalancing",
  user: "set, delete or list the cluster's users",
  config: "show or change the cluster's settings",
  placement: "add, remove or list rules that keep related keys on one shard",
  keyspace: "create, list, drop or repair eventual keyspaces",
  sim: "simulate whole clusters under faults, in virtual time",
});

/** The flag every command takes. */
export const HTTP_FLAG: CommandFlag = {
  name: "http",
  meaning:
    "HTTP address of any node, or a comma-separated list to try in order; also CREMA_HTTP [default: 127.0.0.1:7980]",
  placeholder: "host:port",
};

/** What every command takes, too. */
export const USER_FLAG: CommandFlag = {
  name: "user",
  meaning:
    "user name, also CREMA_USER; set the password in CREMA_PASSWORD or CREMA_PASSWORD_FILE [default: default]",
  placeholder: "name",
};

const HTTPS_FLAGS: readonly CommandFlag[] = [
  {
    name: "server-ca",
    meaning: "use HTTPS and trust the CAs in this PEM file; also CREMA_SERVER_CA",
    placeholder: "file",
  },
  {
    name: "server-name",
    meaning: "use HTTPS and expect this name in each node's certificate; also CREMA_SERVER_NAME",
    placeholder: "name",
  },
];

/** The flags that every command takes. */
export const COMMON_FLAGS: readonly CommandFlag[] = Object.freeze([HTTP_FLAG, USER_FLAG, ...HTTPS_FLAGS]);

export interface ChosenCommand {
  readonly command: OperatorCommand;
  readonly given: CommandArguments;
}

/**
 * Reads `argv` (without node and script). `--help` and `--version` print and end the process with 0.
 * Throws `UsageError` for anything it does not understand.
 */
export async function readCommandLine(argv: readonly string[]): Promise<ChosenCommand> {
  if (asksForOverview(argv)) {
    console.log(OVERVIEW);
    process.exit(0);
  }
  const [only = "", ...more] = argv;
  if (more.length === 0 && only in COMMAND_GROUPS) {
    const words = membersOf(only).map(([word]) => word);
    throw new UsageError(`${only} needs a subcommand: ${words.join(" or ")}`);
  }
  const chosen: ChosenCommand[] = [];
  let parser = yargs(markTexts(argv))
    .scriptName("crema")
    .locale("en")
    .parserConfiguration({
      "boolean-negation": false,
      "camel-case-expansion": false,
      "dot-notation": false,
      "parse-numbers": false,
      "parse-positional-numbers": false,
    })
    .help()
    .alias("help", "h")
    .version(packageVersion())
    .alias("version", "v")
    .wrap(Math.min(100, process.stdout.columns ?? 100))
    .fail((message, error) => {
      throw error ?? new UsageError(refusalText(message, argv));
    })
    .options(
      Object.fromEntries(
        COMMON_FLAGS.map(({ name, meaning }) => [name, { type: "string", describe: meaning }] as const),
      ),
    );
  const choose = (command: OperatorCommand, parsed: Parsed) =>
    chosen.push({ command, given: argumentsOf(command, withTexts(parsed, argv)) });
  for (const command of COMMANDS) {
    if (!command.name.includes(" ")) parser = addCommand(parser, command.name, command, choose);
  }
  for (const [group, meaning] of Object.entries(COMMAND_GROUPS)) {
    parser = parser.command(`${group} <command>`, meaning, (builder) => {
      builder.usage(`$0 ${group} <command>\n\n${meaning}`);
      for (const [word, command] of membersOf(group)) addCommand(builder, word, command, choose);
    });
  }
  const parsed = await parser.parseAsync();
  if (chosen[0] !== undefined) return chosen[0];
  throw new UsageError(notChosen(withTexts(parsed, argv)));
}

/** What yargs makes of a command line. */
type Parsed = Readonly<Record<string, unknown>>;

/** Begins what stands for a text; no argument of a process can contain it. */
const TEXT_MARK = "\0";

/**
 * What stands after `--` is text, whatever it looks like, and so is a lone dash. yargs would take them for flags or leave them out, so it is
 * given marks, which {@link withTexts} replaces.
 */
function markTexts(argv: readonly string[]): readonly string[] {
  const dashes = argv.indexOf("--");
  const end = dashes < 0 ? argv.length : dashes;
  const line = ` ${argv.join(" ")} `;
  const takesDashes = COMMANDS.some(
    ({ name, takesDashedWords }) => takesDashedWords && line.includes(` ${name} `),
  );
  return argv.flatMap((word, at) => {
    if (at === end) return [];
    const isDashed = takesDashes && word !== "-h" && /^-[^-]/.test(word);
    return at > end || word === "-" || isDashed ? `${TEXT_MARK}${at}` : word;
  });
}

function withTexts(parsed: Parsed, argv: readonly string[]): Parsed {
  const textOf = (value: unknown): unknown =>
    typeof value === "string" && value.startsWith(TEXT_MARK)
      ? argv[Number(value.slice(TEXT_MARK.length))]
      : value;
  const entries = Object.entries(parsed).map(
    ([name, value]) => [name, Array.isArray(value) ? value.map(textOf) : textOf(value)] as const,
  );
  return Object.fromEntries(entries);
}

/** The commands of `group`, each with its second word. */
function membersOf(group: string): readonly (readonly [word: string, command: OperatorCommand])[] {
  return COMMANDS.flatMap((command) => {
    const [first, second] = command.name.split(" ");
    return first === group && second !== undefined ? [[second, command] as const] : [];
  });
}

/** Makes `parser` understand `command` under its last `word`. */
function addCommand(
  parser: Argv,
  word: string,
  command: OperatorCommand,
  choose: (command: OperatorCommand, parsed: Parsed) => void,
): Argv {
  return parser.command(
    `${word} ${command.usage}`.trim(),
    command.meaning,
    (builder) => {
      for (const flag of command.flags) {
        builder.option(flag.name, {
          type: flag.placeholder === null ? "boolean" : "string",
          describe: flag.meaning,
        });
      }
      for (const name of positionalNames(command)) builder.positional(name, { type: "string" });
      for (const [line, meaning] of command.examples) builder.example(line, meaning);
    },
    (parsed) => choose(command, parsed),
  );
}

/** What is wrong, for people. Of missing arguments yargs only knows how many there are. */
function refusalText(message: string, argv: readonly string[]): string {
  if (!message.startsWith("Not enough non-option arguments")) return message;
  const command = COMMANDS.findLast(({ name }) => ` ${argv.join(" ")} `.includes(` ${name} `));
  return command === undefined ? message : `${command.name} needs ${command.usage}`;
}

/** Why no command was chosen, for people. */
function notChosen(parsed: Parsed): string {
  const [first] = Array.isArray(parsed._) ? parsed._ : [];
  if (first === undefined) return "missing command";
  const name = parsed.command === undefined ? String(first) : `${first} ${parsed.command}`;
  const known = [...COMMANDS.map((command) => command.name), ...Object.keys(COMMAND_GROUPS)];
  return `unknown command '${name}'${didYouMean(name, known)}`;
}

/** The names in `<key> [value]`; one that ends in dots swallows all that follow. */
function positionalNames(command: OperatorCommand): readonly string[] {
  return [...command.usage.matchAll(/[<[](\w+)(?:\.\.)?[>\]]/g)].map((match) => match[1] ?? "");
}

function argumentsOf(command: OperatorCommand, parsed: Parsed): CommandArguments {
  const positional: Record<string, string> = {};
  const flags: Record<string, string> = {};
  const list: string[] = [];
  const names = positionalNames(command);
  const known = [...command.flags, ...COMMON_FLAGS];
  for (const [name, value] of Object.entries(parsed)) {
    if (name === "$0" || value === undefined) continue;
    if (name === "_") {
      const extra = Array.isArray(value) ? value[command.name.split(" ").length] : undefined;
      if (extra !== undefined) throw new UsageError(`unexpected argument '${extra}' after ${command.name}`);
    } else if (names.includes(name)) {
      if (Array.isArray(value)) list.push(...value.map(String));
      else positional[name] = String(value);
    } else {
      const flag = known.find((each) => each.name === name);
      if (flag === undefined) {
        const dashes = name.length === 1 ? "-" : "--";
        const near = didYouMean(
          name,
          known.map((each) => each.name),
          "--",
        );
        throw new UsageError(`unknown flag ${dashes}${name} of '${command.name}'${near}`);
      }
      if (Array.isArray(value) && flag === HTTP_FLAG) {
        flags[name] = value.join(",");
        continue;
      }
      if (Array.isArray(value))
        throw new UsageError(`--${name} was given ${value.length} times; it takes one value`);
      if (value === "") throw new UsageError(`--${name} needs a value: ${flag.placeholder}`);
      if (value !== false) flags[name] = String(value);
    }
  }
  return { positional, list, flags };
}
