/** MODULE: tools ask for the list of modules, which is always empty. */
import type { Subcommands } from "../../../execution/commands/command-spec.ts";
import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { plainForm } from "../../../execution/commands/replies/reply-forms.ts";
import { runSubcommand } from "../../../execution/commands/subcommands.ts";
import type { Request } from "../request.ts";

export const MODULE = defineCommand<Request>({
  name: "module",
  executes: "node",
  arity: -2,
  flags: ["noscript"],
  keys: NO_KEYS,
  family: "server",
  order: "free",
  group: "server",
  syntax: "",
  summary: "A container for module commands.",
  differences: "Has only LIST, which is empty: modules cannot be loaded.",
  subcommands: () => SUBCOMMANDS,
  run: (request) => runSubcommand(request, SUBCOMMANDS),
});

const SUBCOMMANDS: Subcommands<Request> = {
  list: {
    arity: 2,
    usage: "LIST",
    summary: "Return a list of loaded modules.",
    isAdmin: true,
    run: (request) => request.answer(plainForm, []),
  },
};
