/** SLOWLOG: the latest requests that took long on their way through this node. */

import type { Subcommands } from "../../../execution/commands/command-spec.ts";
import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { integerForm, plainForm } from "../../../execution/commands/replies/reply-forms.ts";
import { clamped, parseInteger } from "../../../execution/commands/shared/number-arguments.ts";
import { runSubcommand } from "../../../execution/commands/subcommands.ts";
import type { Request } from "../request.ts";

const COUNT_DEFAULT = 10;

export const SLOWLOG = defineCommand<Request>({
  name: "slowlog",
  executes: "node",
  arity: -2,
  flags: ["admin", "loading", "stale"],
  keys: NO_KEYS,
  family: "server",
  // What the same client asked before is in it.
  order: "alone",
  group: "server",
  syntax: "",
  summary: "A container for slow log commands.",
  differences:
    "Lists the requests that this node received. Their time includes waiting, where Redis counts only execution: see [slow requests](../guides/troubleshooting.md#slow-and-failed-requests).",
  subcommands: () => SUBCOMMANDS,
  run: (request) => runSubcommand(request, SUBCOMMANDS),
});

const SUBCOMMANDS: Subcommands<Request> = {
  get: {
    arity: -2,
    usage: "GET [count]",
    summary:
      "Return the latest entries (default: 10, -1 for all): id, timestamp, time in microseconds, arguments, client address, client name.",
    run: getEntries,
  },
  len: {
    arity: 2,
    usage: "LEN",
    summary: "Return the length of the slowlog.",
    run: (request) => request.answer(integerForm, request.client.services.slowLog.length),
  },
  reset: {
    arity: 2,
    usage: "RESET",
    summary: "Reset the slowlog.",
    run(request) {
      request.client.services.slowLog.clear();
      request.ok();
    },
  },
};

function getEntries(request: Request): void {
  const { slowLog } = request.client.services;
  const [, given, wanted, ...more] = request.args;
  if (more.length > 0) {
    request.refuse(`ERR unknown subcommand or wrong number of arguments for '${given}'. Try SLOWLOG HELP.`);
    return;
  }
  const count = wanted === undefined ? COUNT_DEFAULT : parseInteger(wanted);
  if (count === null || count < -1) {
    request.refuse("ERR count should be greater than or equal to -1");
    return;
  }
  request.answer(plainForm, slowLog.latest(count === -1 ? slowLog.length : clamped(count)));
}
