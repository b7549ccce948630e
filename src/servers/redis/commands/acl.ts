/** ACL: the users of this node, and what each may do. */

import { randomBytes } from "node:crypto";
import { REDACTED } from "../../../execution/commands/command-facts.ts";
import type { Subcommands } from "../../../execution/commands/command-spec.ts";
import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { NOT_AN_INTEGER, wrongArguments } from "../../../execution/commands/replies/error-text.ts";
import { bulkForm, plainForm } from "../../../execution/commands/replies/reply-forms.ts";
import { parseInteger } from "../../../execution/commands/shared/number-arguments.ts";
import { runSubcommand } from "../../../execution/commands/subcommands.ts";
import { CATEGORIES, findCategory } from "../../../foundation/base/categories.ts";
import { denialOf, isWellFormed } from "../access-check.ts";
import type { Request } from "../request.ts";
import { answerLog } from "./acl-log.ts";
import { answerUser, loadUsers, removeUsers, saveUsers, setUser } from "./acl-users.ts";

const PASSWORD_BITS_DEFAULT = 256;
const PASSWORD_BITS_MAX = 4_096;

export const ACL = defineCommand<Request>({
  name: "acl",
  executes: "node",
  arity: -2,
  flags: ["admin", "noscript", "loading", "stale"],
  keys: NO_KEYS,
  family: "server",
  // What comes after it has the new rights.
  order: "alone",
  group: "server",
  syntax: "",
  summary: "A container for Access List Control commands.",
  differences:
    "SETUSER and DELUSER change [the cluster](../guides/cluster-settings.md#redis-commands). LOAD, SAVE and LOG concern one node. See [users and passwords](../guides/security.md#users-and-passwords). CAT also lists Crema's own permissions.",
  subcommands: () => SUBCOMMANDS,
  // Whatever is no rule may be a password.
  redact: (args) =>
    args[1]?.toLowerCase() === "setuser" ? args.map((arg, at) => (at < 3 ? arg : REDACTED)) : args,
  run: (request) => runSubcommand(request, SUBCOMMANDS),
});

const SUBCOMMANDS: Subcommands<Request> = {
  cat: {
    arity: -2,
    usage: "CAT [<category>]",
    summary: "List all commands that belong to <category>, or all command categories when none is given.",
    isAdmin: false,
    run: listCategory,
  },
  deluser: {
    arity: -3,
    usage: "DELUSER <username> [<username> ...]",
    summary: "Delete a list of users, and close their connections.",
    run: removeUsers,
  },
  dryrun: {
    arity: -4,
    usage: "DRYRUN <username> <command> [<arg> ...]",
    summary: "Return whether the user can execute the given command without executing the command.",
    run: tryOut,
  },
  genpass: {
    arity: -2,
    usage: "GENPASS [<bits>]",
    summary: "Generate a secure user password of 256 bits, or of as many as given.",
    isAdmin: false,
    run: makePassword,
  },
  getuser: {
    arity: 3,
    usage: "GETUSER <username>",
    summary: "Get the user's details.",
    run: answerUser,
  },
  list: {
    arity: 2,
    usage: "LIST",
    summary: "Show users details in config file format.",
    run: (request) => request.answer(plainForm, request.client.services.users.all.map(String)),
  },
  load: {
    arity: 2,
    usage: "LOAD",
    summary: "Reload users from the ACL file, and close the connections of those that have changed.",
    run: loadUsers,
  },
  log: {
    arity: -2,
    usage: "LOG [<count>|RESET]",
    summary: "Show the ACL log entries.",
    run: answerLog,
  },
  save: {
    arity: 2,
    usage: "SAVE",
    summary: "Save the current users to the ACL file.",
    run: saveUsers,
  },
  setuser: {
    arity: -3,
    usage: "SETUSER <username> [<rule> ...]",
    summary: "Create or modify a user with the specified rules.",
    run: setUser,
  },
  users: {
    arity: 2,
    usage: "USERS",
    summary: "List all the registered usernames.",
    run: (request) =>
      request.answer(
        plainForm,
        request.client.services.users.all.map(({ name }) => name),
      ),
  },
  whoami: {
    arity: 2,
    usage: "WHOAMI",
    summary: "Return the current connection username.",
    isAdmin: false,
    run: (request) => request.answer(bulkForm, request.client.user.name),
  },
};

function listCategory(request: Request): void {
  const [, given, name, ...more] = request.args;
  if (more.length > 0) {
    request.refuse(`ERR unknown subcommand or wrong number of arguments for '${given}'. Try ACL HELP.`);
  } else if (name === undefined) {
    request.answer(plainForm, CATEGORIES);
  } else {
    const category = findCategory(name.toLowerCase());
    if (category === undefined) request.refuse(`ERR Unknown category '${name}'`);
    else request.answer(plainForm, request.client.services.users.rights.inCategory(category));
  }
}

function makePassword(request: Request): void {
  const [, given, wanted, ...more] = request.args;
  const bits = wanted === undefined ? PASSWORD_BITS_DEFAULT : parseInteger(wanted);
  if (more.length > 0) {
    request.refuse(`ERR unknown subcommand or wrong number of arguments for '${given}'. Try ACL HELP.`);
  } else if (bits === null) {
    request.refuse(NOT_AN_INTEGER);
  } else if (bits <= 0 || bits > PASSWORD_BITS_MAX) {
    request.refuse(
      `ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to ${PASSWORD_BITS_MAX}`,
    );
  } else {
    const digits = Math.ceil(Number(bits) / 4);
    request.answer(
      bulkForm,
      randomBytes(Math.ceil(digits / 2))
        .toString("hex")
        .slice(0, digits),
    );
  }
}

function tryOut(request: Request): void {
  const { users, commands } = request.client.services;
  const [, , name = "", ...args] = request.args;
  const command = args[0] as string;
  const user = users.find(name);
  const spec = commands.find(command)?.spec;
  if (user === undefined) {
    request.refuse(`ERR User '${name}' not found`);
  } else if (spec === undefined) {
    request.refuse(`ERR Command '${command}' not found`);
  } else if (!isWellFormed(spec, args)) {
    request.refuse(wrongArguments(spec.name));
  } else {
    const denial = denialOf(user, spec, args);
    if (denial === null) request.ok();
    else
      request.answer(
        bulkForm,
        denial.reason === "command"
          ? `User ${name} has no permissions to run the '${denial.object}' command`
          : `User ${name} has no permissions to access the '${denial.object}' ${denial.reason}`,
      );
  }
}
