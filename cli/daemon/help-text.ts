/**
 * `crema-node --help`: every setting with what it takes, what it means and what it is when nobody says anything.
 */
import { textTable } from "../terminal/text-table.ts";
import { environmentName, FLAG_GROUPS, FLAGS, type FlagName, shownName } from "./flags.ts";

const EXAMPLES: readonly (readonly [command: string, meaning: string])[] = [
  ["crema-node", "start a single-node cluster"],
  [
    "crema-node --seed 10.0.0.5:7946 --host 10.0.0.6 --secret-file cluster.key",
    "on 10.0.0.6: join the cluster that 10.0.0.5 belongs to",
  ],
  [
    "crema-node --seed 127.0.0.1:7946 --port 7947 --resp-port 6381 --http-port 7981",
    "start a second node on the same machine",
  ],
  [
    "crema-node --seed a:7946,b:7946,c:7946 --host 0.0.0.0 --secret-file cluster.key",
    "run on a, b and c to form one cluster",
  ],
  [
    "crema-node --seed aws:tag=crema=prod --bootstrap-expect 3 --host 0.0.0.0 --secret-file cluster.key",
    "run on EC2 instances with this tag to form one cluster",
  ],
];

/** At most 110 columns wide. */
export function helpText(): string {
  const lines = ["crema-node [settings]", "", "Runs one node of a Crema cluster until it is stopped."];
  for (const { title, flags } of FLAG_GROUPS) lines.push("", `${title}:`, ...flagLines(flags));
  lines.push("", "Other:", "  --help     print this help", "  --version  print the version");
  lines.push("", "Examples:");
  for (const [command, meaning] of EXAMPLES) lines.push(`  ${command}`, `      ${meaning}`);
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
  return textTable([{ title: "" }, { title: "" }], rows).slice(1);
}
