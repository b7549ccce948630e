/** Shows one key of any type to people: the beginning of a string, or one page of a collection. */

import { replyArray, replyNumber } from "../../../execution/commands/replies/reply-forms.ts";
import { COLLECTIONS, type Collection } from "../collection-pages.ts";
import { HttpFailure } from "../http-failure.ts";
import type { HttpRequest } from "../http-request.ts";
import type { Route } from "../http-route.ts";
import type { HttpServices } from "../http-services.ts";
import type { KeyValue } from "../key-answers.ts";
import { storedName } from "../key-location.ts";
import { KeyRequests } from "../key-requests.ts";
import { isPlainText, shown, shownPacked, wholeCharacters } from "../shown-text.ts";
import { EDITED_BY } from "./key-editor.ts";

const TEXT_BYTES_MAX = 64 * 1024;
const MEMBER_BYTES_MAX = 1_024;

const TOO_LARGE = `the value is larger than ${TEXT_BYTES_MAX / 1024} KiB`;
const NOT_TEXT = "the value is binary or has control characters";

export function keyViewerRoutes(services: HttpServices): readonly Route[] {
  const keys = new KeyRequests(services);
  return [
    {
      method: "GET",
      path: "/keys/*",
      keyOf: (request) => storedName(request),
      right: "type",
      run: async (request) => ({ body: await show(keys, request) }),
    },
  ];
}

async function show(keys: KeyRequests, request: HttpRequest): Promise<KeyValue> {
  const { parameter, caller } = request;
  const key = storedName(request);
  const version = await keys.version(key);
  const type = String(await keys.read(key, { type: "type-of", key }));
  const remainingMs = replyNumber(await keys.read(key, { type: "ttl", key }));
  if (version === null || type === "none") throw new HttpFailure(404, "KEY_NOT_FOUND", "no such key");
  const command = EDITED_BY[type];
  const facts: KeyValue = {
    key: parameter,
    type,
    ttlMs: remainingMs < 0 ? null : remainingMs,
    version,
    editRefusal:
      command === undefined ? `a ${type} cannot be edited here` : caller.refusalOf(command, parameter),
    deleteRefusal: caller.refusalOf("del", parameter),
    size: 0,
    text: null,
    members: [],
    editable: [],
    isShortened: true,
  };
  if (type === "string") return withString(keys, request, facts);
  const collection = COLLECTIONS.get(type);
  return collection === undefined ? facts : withMembers(keys, request, facts, collection);
}

async function withString(keys: KeyRequests, request: HttpRequest, facts: KeyValue): Promise<KeyValue> {
  request.caller.check("get", request.parameter);
  const key = storedName(request);
  const size = replyNumber(await keys.inspect(key, { type: "length", key }));
  const value = String(
    await keys.inspect(key, { type: "get-range", key, first: 0, last: TEXT_BYTES_MAX - 1 }),
  );
  const isShortened = size > TEXT_BYTES_MAX;
  const editRefusal = facts.editRefusal ?? (isShortened ? TOO_LARGE : isPlainText(value) ? null : NOT_TEXT);
  const packed = shownPacked(value);
  if (packed !== null) return { ...facts, size, text: packed, isPacked: true, isShortened, editRefusal };
  return {
    ...facts,
    size,
    text: shown(isShortened ? wholeCharacters(value) : value),
    isShortened,
    editRefusal,
  };
}

async function withMembers(
  keys: KeyRequests,
  request: HttpRequest,
  facts: KeyValue,
  { sizeCommand, readCommand, page }: Collection,
): Promise<KeyValue> {
  request.caller.check(readCommand, request.parameter);
  const key = storedName(request);
  const call = (command: string, args: readonly string[] = []) =>
    keys.inspect(key, { type: "call", args: [command, key, ...args] });
  const size = replyNumber(await call(sizeCommand));
  const { members, ...position } = await page((args) => call(readCommand, args), request.query("cursor"));
  const fields = facts.type === "hash" ? members.map(([field = ""]) => field) : [];
  const ttlsMs =
    fields.length > 0 && request.caller.may("ttl", request.parameter)
      ? replyArray(await call("hpttl", ["FIELDS", String(fields.length), ...fields])).map(replyNumber)
      : [];
  return {
    ...facts,
    ...position,
    size,
    members: members.map((member) => member.map(shownMember)),
    ...(ttlsMs.some((ttlMs) => ttlMs >= 0) && {
      memberTtlsMs: ttlsMs.map((ttlMs) => (ttlMs < 0 ? null : ttlMs)),
    }),
    editable: members.map((member) =>
      member.every((part) => part.length <= MEMBER_BYTES_MAX && isPlainText(part)),
    ),
    isShortened: size > members.length,
  };
}

function shownMember(part: string): string {
  if (part.length <= MEMBER_BYTES_MAX) return shown(part);
  const beginning = wholeCharacters(part.slice(0, MEMBER_BYTES_MAX));
  return `${shown(beginning)}… (${part.length - beginning.length} more bytes)`;
}
