/** FCALL and FCALL_RO: a function of a library runs as a script does. */

import type { CommandSpec } from "../../../execution/commands/command-spec.ts";
import { CROSS_SLOT } from "../../../execution/commands/replies/error-text.ts";
import { SINCE } from "../../../foundation/base/cluster-version.ts";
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
    since: SINCE.functions,
    run: (request) => call(request, isReadOnly),
  });
}

function call(request: Request, isReadOnly: boolean): void {
  const refusal = refusalOfKeyCount(request, "ERR Bad number of keys provided");
  const order = refusal === null ? orderOf(request, request.arg(1), isReadOnly) : null;
  if (order === null) {
    request.refuse(refusal ?? CROSS_SLOT);
    return;
  }
  sendScript(request, { order, commandOf: (placed) => ({ type: "call-function", order: placed }) });
}
