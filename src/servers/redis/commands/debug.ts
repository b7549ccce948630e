/** DEBUG: the parts that lose nothing. What would stop the node is not there. */

import type { Subcommands } from "../../../execution/commands/command-spec.ts";
import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { replyArray, statusForm } from "../../../execution/commands/replies/reply-forms.ts";
import { exampleOf } from "../../../execution/commands/server/debug-protocol.ts";
import { SLEEP_SECONDS_MAX, sleepMsOf } from "../../../execution/commands/server/debug-sleep.ts";
import { runSubcommand } from "../../../execution/commands/subcommands.ts";
import { nameIn } from "../../../foundation/base/databases.ts";
import { ErrorReply } from "../../../storage/shard/reply.ts";
import type { Request } from "../request.ts";
import { digestValues } from "./debug-digest.ts";

export const DEBUG = defineCommand<Request>({
  name: "debug",
  executes: "node",
  arity: -2,
  flags: ["admin", "noscript", "loading", "stale"],
  keys: NO_KEYS,
  family: "server",
  order: "alone",
  group: "server",
  syntax: "subcommand [argument [argument ...]]",
  summary: "A container for debugging commands.",
  differences:
    "Applies to this node, and has these subcommands: DIGEST-VALUE, OBJECT and PROTOCOL. SLEEP delays only its client, by at most 10 seconds. RELOAD and LOADAOF replace each local replica with a snapshot of itself, up to 64 MiB. QUICKLIST-PACKED-THRESHOLD has no effect. SET-ACTIVE-EXPIRE applies to every member until it restarts. SET-DISABLE-DENY-SCRIPTS lets scripts sent to this node use PROTOCOL and SLEEP only.",
  run: (request) => runSubcommand(request, SUBCOMMANDS),
});

const SUBCOMMANDS: Subcommands<Request> = {
  "digest-value": {
    arity: -3,
    usage: "DIGEST-VALUE <key> [<key> ...]",
    summary: "Answer a number for the value of each <key>: equal ones for equal values.",
    run: digestValues,
  },
  loadaof: {
    arity: 2,
    usage: "LOADAOF",
    summary: "The same as RELOAD.",
    run: reload,
  },
  object: {
    arity: 3,
    usage: "OBJECT <key>",
    summary: "Show how the value of a <key> is kept.",
    run: describeKey,
  },
  protocol: {
    arity: 3,
    usage: "PROTOCOL <type>",
    summary:
      "Answer an example of string, integer, double, bignum, null, array, set, map, attrib, verbatim, true or false.",
    run: answerExample,
  },
  "quicklist-packed-threshold": {
    arity: 3,
    usage: "QUICKLIST-PACKED-THRESHOLD <bytes>",
    summary: "Accepted for compatibility. Has no effect.",
    run: acceptPackedThreshold,
  },
  reload: {
    arity: 2,
    usage: "RELOAD",
    summary: "Write all replicas on this node as a snapshot, and go on with what is read from it.",
    run: reload,
  },
  "set-active-expire": {
    arity: 3,
    usage: "SET-ACTIVE-EXPIRE <0|1>",
    summary: "With 0 all shards keep expired keys until somebody asks for them.",
    run: setExpiring,
  },
  "set-disable-deny-scripts": {
    arity: 3,
    usage: "SET-DISABLE-DENY-SCRIPTS <0|1>",
    summary: "Let scripts that clients of this node send use DEBUG PROTOCOL and DEBUG SLEEP, or not.",
    run: letScriptsDebug,
  },
  sleep: {
    arity: 3,
    usage: "SLEEP <seconds>",
    summary: `Answer after so many <seconds>, at most ${SLEEP_SECONDS_MAX}. Only this client waits.`,
    run: answerLate,
  },
};

function reload(request: Request): void {
  void request.client.services.admin.reloadReplicas().then(
    (refusal) => (refusal === null ? request.ok() : request.refuse(`ERR ${refusal}`)),
    (error) => request.threw(error),
  );
}

function acceptPackedThreshold(request: Request): void {
  if (/^\d{1,9}b?$/i.test(request.arg(2))) request.ok();
  else request.refuse("ERR argument must be a memory value bigger than 1 and smaller than 4gb");
}

function setExpiring(request: Request): void {
  const isOn = request.arg(2);
  if (isOn !== "0" && isOn !== "1") {
    request.refuse("ERR DEBUG SET-ACTIVE-EXPIRE takes 0 or 1");
    return;
  }
  void request.client.services.admin.setExpiring(isOn === "1").then(
    () => request.ok(),
    (error) => request.threw(error),
  );
}

function answerLate(request: Request): void {
  const forMs = sleepMsOf(request.arg(2));
  if (typeof forMs === "string") request.refuse(forMs);
  else setTimeout(() => request.ok(), forMs);
}

function letScriptsDebug(request: Request): void {
  const wanted = request.arg(2);
  if (wanted !== "0" && wanted !== "1") {
    request.refuse("ERR DEBUG SET-DISABLE-DENY-SCRIPTS takes 0 or 1");
    return;
  }
  request.client.services.scripts.mayDebug = wanted === "1";
  request.ok();
}

function describeKey(request: Request): void {
  const { timeoutMs, client } = request;
  // Inside MULTI it is asked behind the transaction.
  const { shardApi } = client;
  const key = nameIn(request.database, request.arg(2));
  // As it lies there: nothing is removed because somebody looks at it.
  const query = { type: "object", key, limits: request.encodingLimits } as const;
  shardApi.read(shardApi.shardOf(key), query, "local", timeoutMs, {
    reply(value) {
      if (value === null) request.refuse("ERR no such key");
      else if (value instanceof ErrorReply) request.reply(value);
      else {
        const [encoding, idleMs, , bytes] = replyArray(value);
        const idleSeconds = Math.max(0, Math.floor(Number(idleMs) / 1_000));
        request.answer(
          statusForm,
          `Value at:0x0 refcount:1 encoding:${encoding} serializedlength:${bytes} lru:0 lru_seconds_idle:${idleSeconds}`,
        );
      }
    },
    fail: (error) => request.fail(error),
  });
}

function answerExample(request: Request): void {
  const example = exampleOf(request.arg(2));
  if (typeof example === "string") request.refuse(example);
  else request.answer(example, null);
}
