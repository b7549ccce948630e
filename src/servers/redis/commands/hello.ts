/** HELLO: chooses RESP2 or RESP3 and tells the client who it talks to. */

import { REDACTED } from "../../../execution/commands/command-facts.ts";
import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { mapForm } from "../../../execution/commands/replies/reply-forms.ts";
import { REDIS_VERSION } from "../../../execution/commands/server/redis-version.ts";
import { parseInteger } from "../../../execution/commands/shared/number-arguments.ts";
import type { Request } from "../request.ts";
import { redisModeOf } from "../resp-services.ts";
import { signIn } from "../sign-in.ts";
import { BAD_CLIENT_NAME, isClientName } from "./client.ts";

const NOT_SIGNED_IN =
  "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time";

export const HELLO = defineCommand<Request>({
  name: "hello",
  executes: "node",
  arity: -1,
  flags: ["noscript", "loading", "stale", "fast", "no_auth"],
  keys: NO_KEYS,
  family: "connection",
  order: "alone",
  group: "connection",
  syntax: "[protover [AUTH username password] [SETNAME clientname]]",
  summary: "Handshakes with the Redis server.",
  differences: "AUTH behaves like the command `AUTH`.",
  redact,
  run(request) {
    const { client } = request;
    const version = request.args.length === 1 ? client.version : parseInteger(request.arg(1));
    if (version === null) {
      request.refuse("ERR Protocol version is not an integer or out of range");
      return;
    }
    if (version !== 2 && version !== 3) {
      request.refuse("NOPROTO unsupported protocol version");
      return;
    }
    const options = readOptions(request);
    if (options === null) return;
    const { name, credentials } = options;
    const greet = (): void => {
      if (name !== undefined) client.name = name;
      client.speak(version);
      answerWhoIsThere(request, version);
    };
    if (credentials !== undefined) signIn(request, ...credentials, greet);
    else if (client.isAuthenticated) greet();
    else request.refuse(NOT_SIGNED_IN);
  },
});

function answerWhoIsThere(request: Request, version: number): void {
  const { admin } = request.client.services;
  const mode = redisModeOf(request.client.services);
  request.answer(mapForm, [
    "server",
    "redis",
    "version",
    REDIS_VERSION.text,
    "proto",
    version,
    "id",
    request.client.id,
    "mode",
    mode,
    ...(mode === "sentinel" ? [] : ["role", admin.replica === undefined ? "master" : "replica"]),
    "modules",
    [],
  ]);
}

/** Hides the user and the password behind AUTH. */
function redact(args: readonly string[]): readonly string[] {
  const shown = [...args];
  for (let at = 2; at < args.length; at++) {
    const option = args[at]?.toUpperCase();
    if (option === "AUTH") shown.splice(at + 1, 2, ...args.slice(at + 1, at + 3).map(() => REDACTED));
    if (option === "AUTH") at += 2;
    else if (option === "SETNAME") at++;
  }
  return shown;
}

interface HelloOptions {
  readonly name?: string;
  readonly credentials?: readonly [user: string, password: string];
}

/** Reads AUTH and SETNAME; null after the request was refused. */
function readOptions(request: Request): HelloOptions | null {
  const { args } = request;
  let options: HelloOptions = {};
  for (let at = 2; at < args.length; at++) {
    const word = request.arg(at);
    const option = word.toUpperCase();
    if (option === "AUTH" && at + 2 < args.length) {
      options = { ...options, credentials: [request.arg(at + 1), request.arg(at + 2)] };
      at += 2;
    } else if (option === "SETNAME" && at + 1 < args.length) {
      const name = request.arg(++at);
      if (!isClientName(name)) {
        request.refuse(BAD_CLIENT_NAME);
        return null;
      }
      options = { ...options, name };
    } else {
      request.refuse(`ERR Syntax error in HELLO option '${word}'`);
      return null;
    }
  }
  return options;
}
