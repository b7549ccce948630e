/**
 * `crema-node --help`: the few flags that most people need, and then every setting with its meaning and its default.
 */
import { textTable } from "../terminal/text-table.ts";
import { environmentName, FLAG_GROUPS, FLAGS, type FlagName, shownName } from "./flags.ts";

/** The flags that most people need, in the order in which they need them. */
const COMMON_FLAGS: readonly (readonly [flag: FlagName, meaning: string])[] = [
  ["preset", "for the first node: a cache evicts keys at its memory limit, a store never does"],
  ["seed", "for every other node: a running node, whose cluster and preset it adopts"],
  ["host", "the address of this machine, so that others can reach the node"],
  ["secret-file", "the secret that all machines share; 'crema secret' prints a new one"],
  ["data-dir", "keep the data on disk as well as in memory"],
];

const EXAMPLES: readonly (readonly [command: string, meaning: string])[] = [
  ["crema-node --preset cache", "start a cluster on this machine"],
  [
    "crema-node --preset store --data-dir /var/lib/crema --host 10.0.0.5 --secret-file cluster.key",
    "on 10.0.0.5: start a cluster that other machines can join",
  ],
  [
    "crema-node --seed 10.0.0.5:7946 --host 10.0.0.6 --secret-file cluster.key",
    "on 10.0.0.6: join the cluster that 10.0.0.5 belongs to",
  ],
  [
    "crema-node --seed 127.0.0.1:7946 --port 7947 --resp-port 6381 --http-port 7981",
    "start a second node on the same machine",
  ],
];

const FURTHER_EXAMPLES: typeof EXAMPLES = [
  [
    "crema-node --preset cache --seed a:7946,b:7946,c:7946 --host 0.0.0.0 --secret-file cluster.key",
    "run on a, b and c to form one cluster",
  ],
  [
    "crema-node --preset cache --seed aws:tag=crema=prod --bootstrap-expect 3 --host 0.0.0.0 --secret-file key",
    "run on EC2 instances with this tag to form one cluster",
  ],
];

/** At most 110 columns wide. */
export function helpText(): string {
  const lines = ["crema-node [settings]", "", "Runs one node of a Crema cluster until it is stopped."];
  const common = COMMON_FLAGS.map(([flag, meaning]) => [`  ${shownName(flag)}`, meaning]);
  lines.push(
    "",
    "Most nodes need only these:",
    ...columns(common),
    "",
    "Examples:",
    ...exampleLines(EXAMPLES),
  );
  lines.push("", "All settings follow, by subject.");
  for (const { title, flags } of FLAG_GROUPS) lines.push("", `${title}:`, ...flagLines(flags));
  lines.push("", "Other:", "  --help     print this help", "  --version  print the version");
  lines.push("", "The same command on every machine:", ...exampleLines(FURTHER_EXAMPLES));
  lines.push(
    "",
    `Every setting can also be given in the environment (--resp-port is ${environmentName("resp-port")}) and in a file`,
    "named by --config. The command line takes precedence, then the environment, then the file.",
  );
  return lines.join("\n");
}

function flagLines(flags: readonly FlagName[]): readonly string[] {
  const rows = flags.map((name) => {
    const { meaning, defaultText } = FLAGS[name];
    return [`  ${shownName(name)}`, defaultText === null ? meaning : `${meaning} [default: ${defaultText}]`];
  });
  return columns(rows);
}

function exampleLines(examples: typeof EXAMPLES): readonly string[] {
  return examples.flatMap(([command, meaning]) => [`  ${command}`, `      ${meaning}`]);
}

function columns(rows: readonly (readonly string[])[]): readonly string[] {
  return textTable([{ title: "" }, { title: "" }], rows).slice(1);
}
