/** The commands that a read replica refuses before they run. Other writes, as in a script, are refused when they reach the copy. */
import type { ServerCommand } from "./command-table.ts";

const READ_ONLY = "READONLY You can't write against a read only replica.";
/** They need events, messages or the members, which a replica does not have. */
const MEMBERS_ONLY: ReadonlySet<string> = new Set(["cluster", "psync", "sync", "wait", "waitaof"]);
const MEMBER_PARAMETERS =
  /^(?:(?:max-entries|maxmemory-policy|notify-keyspace-events) |cluster-enabled yes$)/i;

/** The error for `args` on a read replica; null if it may run. */
export function refusalOnReplica(
  { name, flags, group }: ServerCommand,
  args: readonly string[],
): string | null {
  if (flags.includes("write")) return READ_ONLY;
  const needsMember =
    group === "pubsub" ||
    MEMBERS_ONLY.has(name) ||
    (name === "client" && /^(?:tracking on$|(?:un)?pause )/i.test(`${args[1]} ${args[2]}`)) ||
    (name === "config" &&
      args[1]?.toLowerCase() === "set" &&
      args.some((arg, at) => at % 2 === 0 && MEMBER_PARAMETERS.test(`${arg} ${args[at + 1]}`)));
  return needsMember ? "ERR not available on a read replica: connect to a node of the cluster" : null;
}
