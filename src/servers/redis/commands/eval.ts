/**
 * EVAL and its variants: a script runs on the shard of its keys, as one entry of its log. All replicas carry it out.
 */

import type { CommandSpec } from "../../../execution/commands/command-spec.ts";
import { NOT_AN_INTEGER } from "../../../execution/commands/replies/error-text.ts";
import { NO_SHARD } from "../../../foundation/base/ids.ts";
import { SCRIPT_BYTES_MAX } from "../../../foundation/base/limits.ts";
import type { Request } from "../request.ts";
import { storeScript, withScripts } from "../scripts/script-lookup.ts";
import {
  orderOf,
  refusalOfKeyCount,
  scriptSending,
  scriptSpec,
  sendScript,
} from "../scripts/script-orders.ts";

export const EVAL = evalSpec("eval", false, "Executes a server-side Lua script.");
export const EVAL_RO = evalSpec("eval_ro", true, "Executes a read-only server-side Lua script.");
export const EVALSHA = evalSpec("evalsha", false, "Executes a server-side Lua script by SHA1 digest.");
export const EVALSHA_RO = evalSpec(
  "evalsha_ro",
  true,
  "Executes a read-only server-side Lua script by SHA1 digest.",
);

function evalSpec(name: string, isReadOnly: boolean, summary: string): CommandSpec<Request> {
  const isNamed = name.startsWith("evalsha");
  return scriptSpec({
    name,
    isReadOnly,
    syntax: `${isNamed ? "sha1" : "script"} numkeys:integer [key [key ...]] [arg [arg ...]]`,
    summary,
    run(request) {
      // Only a request that runs alone may wait before it is sent. EXEC looks up the scripts of its transaction.
      if (isNamed && request.steps === null && request.path === "exclusive")
        withScripts(request, [request.arg(1)], () => evaluate(request, isNamed, isReadOnly));
      else evaluate(request, isNamed, isReadOnly);
    },
  });
}

function evaluate(request: Request, isNamed: boolean, isReadOnly: boolean): void {
  const { scripts } = request.client.services;
  const text = request.arg(1);
  const refusal = refusalOfKeyCount(request, NOT_AN_INTEGER) ?? (isNamed ? null : refusalOfSize(text.length));
  if (refusal !== null) {
    request.refuse(refusal);
    return;
  }
  const name = isNamed ? text.toLowerCase() : scripts.learn(text);
  const order = orderOf(request, name, isReadOnly);
  // Cross-shard execution stores no scripts, and other nodes must be able to find this one.
  const maySkipShard =
    !isNamed && order.shard !== NO_SHARD && (request.steps !== null || request.path === "executor");
  if (maySkipShard && scripts.markStored(name))
    void storeScript(request.client.services, order.shard, name, text);
  sendScript(request, scriptSending(request.client, order, isNamed ? null : text));
}

function refusalOfSize(bytes: number): string | null {
  if (bytes <= SCRIPT_BYTES_MAX) return null;
  return `ERR a script of ${bytes} bytes is too large: at most ${SCRIPT_BYTES_MAX} are allowed`;
}
