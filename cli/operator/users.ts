/** `crema user ...`: the users that belong to the cluster. */
import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { passwordsIn } from "../../src/foundation/encoding/credential-lines.ts";
import type { ClusterUser, SettingsChange, UserDeletion } from "../../src/index.ts";
import { CommandFailed } from "../command-failed.ts";
import { UsageError } from "../usage-error.ts";
import { JSON_FLAG, type OperatorCommand } from "./command.ts";
import { changeText, nodesText } from "./config.ts";
import { writeOutcome } from "./outcome.ts";

export const userSetCommand: OperatorCommand = {
  name: "user set",
  usage: "<name> [rules..]",
  meaning: "create a cluster user, or apply ACL rules to one",
  takesDashedWords: true,
  flags: [
    {
      name: "new-password-file",
      meaning: "add the passwords in this file, which keeps them off the command line",
      placeholder: "file",
    },
    JSON_FLAG,
  ],
  examples: [
    [
      "$0 user set app on '~app:*' +@all -@dangerous --new-password-file app.password",
      "limit a user to a prefix",
    ],
  ],
  async run(given, context) {
    const { name = "" } = given.positional;
    const rules = [...given.list, ...(await passwordRules(given.flags["new-password-file"]))];
    if (rules.length === 0) throw new UsageError("user set needs at least one rule, such as on or '~app:*'");
    const change = await context.cluster.post<SettingsChange>("/users/set", { name, rules });
    writeOutcome(given, context, change, await changeText(change, context.cluster));
    return 0;
  },
};

export const userDeleteCommand: OperatorCommand = {
  name: "user delete",
  usage: "<name>",
  meaning: "delete a user on all nodes and close its connections",
  flags: [JSON_FLAG],
  examples: [],
  async run(given, context) {
    const { name = "" } = given.positional;
    const deletion = await context.cluster.post<UserDeletion>("/users/delete", { name });
    const { deleted, stillLocalOn } = deletion;
    const lines = [
      deleted.length > 0 ? await changeText(deletion, context.cluster) : `no such cluster user: ${name}`,
    ];
    if (stillLocalOn.length > 0)
      lines.push(`a local user ${name} applies on ${await nodesText(stillLocalOn, context.cluster)}`);
    writeOutcome(given, context, deletion, lines.join("\n"));
    // Every node has a local default user.
    return deleted.length > 0 && (stillLocalOn.length === 0 || name === "default") ? 0 : 1;
  },
};

export const userListCommand: OperatorCommand = {
  name: "user list",
  usage: "",
  meaning: "list the cluster's users in the format of an ACL file",
  flags: [JSON_FLAG],
  examples: [],
  async run(given, context) {
    const users = await context.cluster.read<readonly ClusterUser[]>("/users");
    const lines = users.map(({ name, rules }) => `user ${name} ${rules}`);
    if (!users.some(({ name }) => name === "default"))
      lines.push("# The cluster does not define user default: each node applies its own.");
    writeOutcome(given, context, users, lines.join("\n"));
    return 0;
  },
};

async function passwordRules(path: string | undefined): Promise<readonly string[]> {
  if (path === undefined) return [];
  try {
    return passwordsIn(await readFile(path)).map((password) => `#${sha256(password)}`);
  } catch (error) {
    throw new CommandFailed(`${path}: ${error instanceof Error ? error.message : String(error)}`, {
      cause: error,
    });
  }
}

function sha256(password: string): string {
  return createHash("sha256").update(password, "latin1").digest("hex");
}
