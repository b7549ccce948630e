/** The change stream for a client with a user login. */

import type { Login, UserRights } from "../../network/transport/logins.ts";
import type { ChangeServer } from "../../streams/changes/stream/change-server.ts";
import { type ChangeRequest, slowsWriters } from "../../streams/changes/stream/protocol.ts";
import { readRightsOf } from "../../streams/changes/stream/read-rights.ts";
import { type Denial, needsCommand, needsOneOf, needsPrefix } from "./request-rights.ts";

/** A stream needs the right of a Redis replica, for the prefixes that it names. Slowing the writers affects all users. */
export function denialOfChanges(user: UserRights, request: ChangeRequest): Denial {
  const prefixes =
    request.type === "read" || request.type === "begin-snapshot" ? (request.prefixes ?? [""]) : [];
  // position() opens a stream without prefixes, which carries no records.
  const needsNoRecords =
    prefixes.length === 0 && request.type !== "begin-snapshot" && request.type !== "snapshot";
  const denials = [
    needsOneOf(user, needsNoRecords ? ["position", "sync"] : ["sync"]),
    ...prefixes.map((prefix) => needsPrefix(user, "sync", prefix, "read")),
    slowsWriters(request) ? needsCommand(user, "crema|manage") : null,
  ];
  return denials.find((denial) => denial !== null) ?? null;
}

/** Consumers belong to one login, so a snapshot cannot be read by another client or after a change of the rules. */
export function answerUser(
  server: ChangeServer,
  request: ChangeRequest,
  { id, user }: Login,
): Promise<unknown> {
  return server.answer({ ...request, consumer: `login ${id} ${request.consumer}` }, readRightsOf(user));
}
