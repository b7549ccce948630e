/** ACL LOG: what was lately refused to whom. */

import { NOT_AN_INTEGER } from "../../../execution/commands/replies/error-text.ts";
import { mapForm } from "../../../execution/commands/replies/reply-forms.ts";
import { clamped, parseInteger } from "../../../execution/commands/shared/number-arguments.ts";
import type { AccessLogEntry } from "../access-log.ts";
import type { Request } from "../request.ts";

const COUNT_DEFAULT = 10;

export function answerLog(request: Request): void {
  const { accessLog, shardApi } = request.client.services;
  const [, given, wanted, ...more] = request.args;
  if (more.length > 0) {
    request.refuse(`ERR unknown subcommand or wrong number of arguments for '${given}'. Try ACL HELP.`);
    return;
  }
  if (wanted?.toLowerCase() === "reset") {
    accessLog.clear();
    request.ok();
    return;
  }
  const count = wanted === undefined ? COUNT_DEFAULT : parseInteger(wanted);
  if (count === null) {
    request.refuse(NOT_AN_INTEGER);
    return;
  }
  const nowMs = shardApi.wallMs();
  const entries = accessLog.latest(Math.max(0, clamped(count)));
  request.answer((writer) => {
    writer.array(entries.length);
    for (const entry of entries) mapForm(writer, fieldsOf(entry, nowMs));
  }, null);
}

function fieldsOf(entry: AccessLogEntry, nowMs: number): readonly (string | number)[] {
  return [
    "count",
    entry.count,
    "reason",
    entry.reason,
    "context",
    entry.context,
    "object",
    entry.object,
    "username",
    entry.username,
    "age-seconds",
    String(Math.max(0, Math.round(nowMs - entry.updatedMs)) / 1_000),
    "client-info",
    entry.client,
    "entry-id",
    entry.id,
    "timestamp-created",
    Math.floor(entry.createdMs),
    "timestamp-last-updated",
    Math.floor(entry.updatedMs),
  ];
}
