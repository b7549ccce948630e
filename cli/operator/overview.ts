/**
 * The text of `crema --help`, which fits a terminal of 24 lines and 80 columns. It only names the commands. Their flags and examples are
 * in the help of each command.
 */

/** The first word of every command, by topic. The command reference uses the same order. */
export const COMMAND_TOPICS: Readonly<Record<string, readonly string[]>> = Object.freeze({
  Inspection: ["status", "members", "shards", "health", "events", "debug"],
  Activity: ["clients", "hotkeys", "locks"],
  Data: ["get", "set", "del", "changes", "keyspace", "import"],
  Membership: ["join", "leave", "rebalance", "upgrade"],
  Configuration: ["config", "reshard", "placement"],
  Security: ["secret", "password", "user"],
  Recovery: ["backup", "restore", "recover", "promote", "check-replicas"],
  Development: ["local", "sim"],
});

const TOPIC_COLUMNS = 16;

const topicLines = Object.entries(COMMAND_TOPICS).map(
  ([topic, words]) => `  ${topic.padEnd(TOPIC_COLUMNS)}${words.join(", ")}`,
);

/** What `crema --help` prints. */
export const OVERVIEW = `Usage: crema <command> [--http host:port] [flags]

Inspects and manages a Crema cluster through the HTTP address of any node.
The default address is CREMA_HTTP, or 127.0.0.1:7980.

Commands:
${topicLines.join("\n")}

Examples:
  crema local                         run a cluster on this machine
  crema set user:1 Alice --ttl 1h     store a value for an hour
  crema status --http 10.0.0.5:7980   show problems, members and shards

'crema <command> --help' describes a command and its flags.
'crema --version' prints the release.`;

/** Whether `argv` asks for help without naming a command. */
export function asksForOverview(argv: readonly string[]): boolean {
  const commandWords = Object.values(COMMAND_TOPICS).flat();
  return (
    argv.some((word) => ["--help", "-h", "help"].includes(word)) &&
    !argv.some((word) => commandWords.includes(word))
  );
}
