/** FCALL and FCALL_RO: a function of a library runs as a script does. */

import type { CommandSpec } from "../../../execution/commands/command-spec.ts";
import type { Request } from "../request.ts";
import { orderOf, refusalOfKeyCount, scriptSpec, sendScript } from "../scripts/script-orders.ts";

export const FCALL = callingSpec("fcall", false, "Invokes a function.");
export const FCALL_RO = callingSpec("fcall_ro", true, "Invokes a read-only function.");

function callingSpec(name: string, isReadOnly: boolean, summary: string): CommandSpec<Request> {
  return scriptSpec({
    name,
    isReadOnly,
    syntax: "function numkeys:integer [key [key ...]] [arg [arg ...]]",
    summary,
    run: (request) => call(request, isReadOnly),
  });
}

function call(request: Request, isReadOnly: boolean): void {
  const refusal = refusalOfKeyCount(request, "ERR Bad number of keys provided");
  if (refusal !== null) {
    request.refuse(refusal);
    return;
  }
  const order = orderOf(request, request.arg(1), isReadOnly);
  sendScript(request, { order, commandOf: (placed) => ({ type: "call-function", order: placed }) });
}
