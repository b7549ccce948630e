/**
 * Changes and deletes keys of any type and database, for the dashboard. Every request names the version that its user has seen, so it never
 * overwrites another client's write. An edit keeps the time to live of its key and of its field.
 */

import { faultText } from "../../../execution/commands/replies/error-text.ts";
import { replyArray } from "../../../execution/commands/replies/reply-forms.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { KEEP_TTL, type LogOp } from "../../../storage/shard/log-op.ts";
import { ErrorReply } from "../../../storage/shard/reply.ts";
import { binaryFromText } from "../../../storage/shard-codec/binary-text.ts";
import { badRequest, HttpFailure } from "../http-failure.ts";
import type { HttpRequest } from "../http-request.ts";
import type { HttpAnswer, Route } from "../http-route.ts";
import type { HttpServices } from "../http-services.ts";
import { KeyConditions, preconditionFailed } from "../key-conditions.ts";
import { storedName } from "../key-location.ts";
import { KeyRequests } from "../key-requests.ts";

const BODY_BYTES_MAX = 1024 * 1024;

/** The command that edits each type of key. Members of sets and entries of streams have no value that could change. */
export const EDITED_BY: Readonly<Record<string, "set" | "hset" | "lset" | "zadd" | undefined>> =
  Object.freeze({
    string: "set",
    hash: "hset",
    list: "lset",
    zset: "zadd",
  });

export function keyEditorRoutes(services: HttpServices): readonly Route[] {
  const keys = new KeyRequests(services);

  async function edit(request: HttpRequest): Promise<HttpAnswer> {
    const key = storedName(request);
    const version = versionIn(request);
    // If the type changes after this read, so does the version.
    const type = String(await keys.read(key, { type: "type-of", key }));
    if (type === "none") throw preconditionFailed();
    const command = EDITED_BY[type];
    if (command === undefined) throw new CremaError("CREMA_WRONG_TYPE", `a ${type} cannot be edited`);
    request.caller.check(command, request.parameter);
    const member = request.query("member");
    if ((member === undefined) !== (command === "set"))
      throw badRequest("member is required for a hash, list or sorted set, and not allowed for a string");
    const value = request.body.toString("latin1");
    const reply = await keys.write(key, editOf(command, key, binaryFromText(member ?? ""), value, version));
    if (reply === null) throw preconditionFailed();
    const [result] = command === "set" ? [] : replyArray(reply);
    if (result instanceof ErrorReply) throw badRequest(faultText(result).replace(/^ERR /, ""));
    return { status: 204 };
  }

  async function remove(request: HttpRequest): Promise<HttpAnswer> {
    const key = storedName(request);
    const removed = await keys.write(key, {
      type: "delete-if-version",
      key,
      expectedVersion: versionIn(request),
    });
    if (removed === 0) throw preconditionFailed();
    return { status: 204 };
  }

  const route = { path: "/keys/*", keyOf: (request: HttpRequest) => storedName(request) };
  return [
    {
      method: "PUT",
      ...route,
      right: ["set", "hset", "lset", "zadd"],
      bodyBytesMax: BODY_BYTES_MAX,
      run: edit,
    },
    { method: "DELETE", ...route, right: "del", run: remove },
  ];
}

/** A write that replies null unless the key has `version`. */
function editOf(command: string, key: string, member: string, value: string, version: number): LogOp {
  if (command === "set")
    return {
      type: "set",
      key,
      value,
      ttlMs: KEEP_TTL,
      condition: "if-version",
      expectedVersion: version,
      returnOld: false,
    };
  const args =
    command === "hset"
      ? ["hsetex", key, "KEEPTTL", "FIELDS", "1", member, value]
      : [command, key, ...(command === "zadd" ? [value, member] : [member, value])];
  return {
    type: "transaction",
    steps: [{ command: { type: "call", args }, query: null }],
    conditions: [{ key, version }],
  };
}

function versionIn({ headers }: HttpRequest): number {
  const version = new KeyConditions(headers).simple;
  if (typeof version === "number") return version;
  throw new HttpFailure(
    428,
    "PRECONDITION_REQUIRED",
    'send the version from GET /keys/<key> as If-Match: "<version>"',
  );
}
