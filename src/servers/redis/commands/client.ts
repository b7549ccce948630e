/** CLIENT: what a connection says about itself, and who else is connected. */

import type { Subcommands } from "../../../execution/commands/command-spec.ts";
import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { SYNTAX_ERROR } from "../../../execution/commands/replies/error-text.ts";
import { bulkForm, integerForm, verbatimForm } from "../../../execution/commands/replies/reply-forms.ts";
import { parseInteger } from "../../../execution/commands/shared/number-arguments.ts";
import { runSubcommand } from "../../../execution/commands/subcommands.ts";
import type { ClientFilter } from "../../admin/member-clients-api.ts";
import type { Client, ClientServices } from "../client.ts";
import { workersOfSelf } from "../cluster/served-slots.ts";
import type { Request } from "../request.ts";
import { KILL } from "./client-kill.ts";
import { PAUSE, UNPAUSE } from "./client-pause.ts";
import { CACHING, GETREDIR, TRACKING, TRACKINGINFO } from "./client-tracking.ts";
import { answerWhenDone } from "./cluster-wide.ts";

export const BAD_CLIENT_NAME = "ERR Client names cannot contain spaces, newlines or special characters.";

/** Whether `name` has only printable characters and no spaces. Empty takes the name away. */
export function isClientName(name: string): boolean {
  return /^[!-~]*$/.test(name);
}

export const CLIENT = defineCommand<Request>({
  name: "client",
  executes: "node",
  arity: -2,
  flags: ["noscript", "loading", "stale"],
  keys: NO_KEYS,
  family: "connection",
  // CLIENT REPLY decides about the answers after it, so it takes its turn.
  order: "alone",
  group: "connection",
  syntax: "",
  summary: "A container for client connection commands.",
  differences:
    "LIST has fewer fields, and includes the [named clients of other nodes](#tools). NO-EVICT and NO-TOUCH have no effect. ORDER is an addition for [pipelines](#pipelines). PAUSE [covers all nodes](#pausing-clients). For TRACKING see [client-side caching](#client-side-caching).",
  subcommands: () => SUBCOMMANDS,
  run: (request) => runSubcommand(request, SUBCOMMANDS),
});

const SUBCOMMANDS: Subcommands<Request> = {
  caching: CACHING,
  getname: {
    arity: 2,
    usage: "GETNAME",
    summary: "Return the name of the current connection.",
    run: (request) => request.answer(bulkForm, request.client.name === "" ? null : request.client.name),
  },
  getredir: GETREDIR,
  id: {
    arity: 2,
    usage: "ID",
    summary: "Return the ID of the current connection.",
    run: (request) => request.answer(integerForm, request.client.id),
  },
  info: {
    arity: 2,
    usage: "INFO",
    summary: "Return information about the current client connection.",
    run: (request) => request.answer(verbatimForm, `${request.client.describe()}\n`),
  },
  kill: KILL,
  list: {
    arity: -2,
    usage: "LIST [TYPE (NORMAL|MASTER|REPLICA|PUBSUB)] [ID <client-id> [...]]",
    summary: "Return information about client connections.",
    isAdmin: true,
    run: listClients,
  },
  "no-evict": {
    arity: 3,
    usage: "NO-EVICT (ON|OFF)",
    summary: "Accepted for compatibility: this server never evicts clients.",
    isAdmin: true,
    run: setNoEvict,
  },
  "no-touch": {
    arity: 3,
    usage: "NO-TOUCH (ON|OFF)",
    summary: "Accepted for compatibility: it has no effect on eviction.",
    run: acceptSwitch,
  },
  order: {
    arity: 3,
    usage: "ORDER (REDIS|SHARD)",
    summary: "Not in Redis. Has no effect: pipelined requests always take effect in order.",
    run: setOrder,
  },
  pause: PAUSE,
  reply: {
    arity: 3,
    usage: "REPLY (ON|OFF|SKIP)",
    summary: "Control the replies sent to the current connection.",
    run: setReplyMode,
  },
  setinfo: {
    arity: 4,
    usage: "SETINFO (LIB-NAME <name>|LIB-VER <version>)",
    summary: "Set the name or version of the client library.",
    run: setInfo,
  },
  setname: {
    arity: 3,
    usage: "SETNAME <name>",
    summary: "Assign the name <name> to the current connection.",
    run: setName,
  },
  tracking: TRACKING,
  trackinginfo: TRACKINGINFO,
  unblock: {
    arity: -3,
    usage: "UNBLOCK <clientid> [TIMEOUT|ERROR]",
    summary: "Unblock the specified blocked client.",
    isAdmin: true,
    run: unblock,
  },
  unpause: UNPAUSE,
};

function listClients(request: Request): void {
  const { services } = request.client;
  const { admin, workers } = services;
  let wantedType: string | null = null;
  const [, , option, first, ...more] = request.args;
  let wantedIds: readonly number[] | null = null;
  if (option !== undefined && first === undefined) {
    request.refuse(SYNTAX_ERROR);
    return;
  }
  if (option?.toUpperCase() === "TYPE" && first !== undefined && more.length === 0) {
    const type = first.toLowerCase();
    if (!["normal", "master", "replica", "slave", "pubsub"].includes(type)) {
      request.refuse(`ERR Unknown client type '${first}'`);
      return;
    }
    wantedType = type === "slave" ? "replica" : type;
  } else if (option?.toUpperCase() === "ID" && first !== undefined) {
    const ids = new Set([first, ...more].map(parseInteger));
    if (ids.has(null)) {
      request.refuse("ERR Invalid client ID");
      return;
    }
    wantedIds = [...ids].map(Number);
  } else if (option !== undefined) {
    request.refuse(SYNTAX_ERROR);
    return;
  }
  const filter = { type: wantedType, ids: wantedIds };
  const own = clientLines(services, filter);
  const reply = (lines: readonly string[]): void =>
    request.answer(verbatimForm, lines.map((line) => `${line}\n`).join(""));
  if (own.length === wantedIds?.length || (workers === null && admin.members().length <= 1)) {
    reply(own);
    return;
  }
  const others = Promise.all([
    workers?.ask("list-clients", filter) ?? [],
    admin.clients.list(request.client.user.name, filter),
  ]);
  answerWhenDone(request, others, ([siblings, members]) => {
    const local = workersOfSelf(admin.members());
    const foreign = members.filter(([node]) => !local.includes(node));
    reply([own, ...[...siblings, ...foreign].map(([, lines]) => lines)].flat());
  });
}

/** The `CLIENT LIST` lines of this process. */
export function clientLines(
  { clients }: ClientServices,
  { type, ids }: ClientFilter,
  namedOnly = false,
): readonly string[] {
  const wanted = ids === null ? null : new Set(ids);
  return [...clients.values()]
    .filter((client) => (type === null || client.type === type) && wanted?.has(client.id) !== false)
    .filter(({ name }) => !namedOnly || name !== "")
    .map((client) => client.describe());
}

/** Answers 1 if the client was waiting for a write. */
function unblock(request: Request): void {
  const reason = request.args[3]?.toUpperCase() ?? "TIMEOUT";
  const id = parseInteger(request.arg(2));
  if (request.args.length > 4 || (reason !== "TIMEOUT" && reason !== "ERROR")) {
    request.refuse("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  } else if (id === null) {
    request.refuse("ERR value is not an integer or out of range");
  } else {
    const { services, user } = request.client;
    const error = reason === "ERROR" ? "UNBLOCKED client unblocked via CLIENT UNBLOCK" : null;
    const reply = (wasBlocked: boolean): void => request.answer(integerForm, wasBlocked ? 1 : 0);
    const target = services.clients.get(Number(id));
    if (target !== undefined) unblockClient(target, error, reply);
    else answerWhenDone(request, services.admin.clients.unblock(user.name, Number(id), error), reply);
  }
}

/** Calls `done` with true once the client no longer waits, so that later writes are not for it; with false if it was not waiting. */
export function unblockClient(
  client: Client | undefined,
  error: string | null,
  done: (wasBlocked: boolean) => void,
): void {
  if (client === undefined || client.waiting === null) {
    done(false);
    return;
  }
  client.whenWaitEnds.push(() => done(true));
  client.unblockedWith = error;
  client.waiting.stop();
}

function setNoEvict(request: Request): void {
  const on = switchOf(request);
  if (on === null) return;
  request.client.noEvict = on;
  request.ok();
}

/** Either word gives the order of Redis. */
function setOrder(request: Request): void {
  if (/^(?:redis|shard)$/i.test(request.arg(2))) request.ok();
  else request.refuse(SYNTAX_ERROR);
}

function acceptSwitch(request: Request): void {
  if (switchOf(request) !== null) request.ok();
}

/** ON or OFF, or null after the request was refused. */
function switchOf(request: Request): boolean | null {
  const word = request.arg(2).toUpperCase();
  if (word === "ON" || word === "OFF") return word === "ON";
  request.refuse(SYNTAX_ERROR);
  return null;
}

function setReplyMode(request: Request): void {
  const { client } = request;
  switch (request.arg(2).toUpperCase()) {
    case "ON":
      client.replyMode = "on";
      request.silent = false;
      break;
    case "OFF":
      client.replyMode = "off";
      request.silent = true;
      break;
    case "SKIP":
      // While replies are off, there is nothing to skip.
      if (client.replyMode === "on") client.replyMode = "skip-next";
      request.silent = true;
      break;
    default:
      request.refuse(SYNTAX_ERROR);
      return;
  }
  request.ok();
}

function setInfo(request: Request): void {
  const { client } = request;
  const attribute = request.arg(2).toLowerCase();
  const value = request.arg(3);
  if (attribute !== "lib-name" && attribute !== "lib-ver") {
    request.refuse(`ERR Unrecognized option '${request.arg(2)}'`);
  } else if (!isClientName(value)) {
    request.refuse(`ERR ${attribute} cannot contain spaces, newlines or special characters.`);
  } else {
    if (attribute === "lib-name") client.libraryName = value;
    else client.libraryVersion = value;
    request.ok();
  }
}

function setName(request: Request): void {
  const name = request.arg(2);
  if (!isClientName(name)) {
    request.refuse(BAD_CLIENT_NAME);
    return;
  }
  request.client.name = name;
  request.ok();
}
