/** DEBUG DIGEST-VALUE: equal for equal values, in whatever order their members came. */
import { createHash } from "node:crypto";
import { listForm, replyArray } from "../../../execution/commands/replies/reply-forms.ts";
import { nameIn } from "../../../foundation/base/databases.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { Request } from "../request.ts";

const ABSENT = "0".repeat(40);

export function digestValues(request: Request): void {
  const keys = request.args.slice(2);
  const digests: string[] = [];
  const goOn = (digest: string): void => {
    digests.push(digest);
    if (digests.length === keys.length) request.answer(listForm, digests);
    else digestNext(request, keys[digests.length] as string, goOn);
  };
  digestNext(request, keys[0] as string, goOn);
}

function digestNext(request: Request, name: string, done: (digest: string) => void): void {
  const key = nameIn(request.database, name);
  ask(request, key, "type", (type) => {
    if (type === null || type === "none") done(ABSENT);
    else if (type === "set")
      ask(request, key, "smembers", (members) => done(digestOf(type, inOrder(members, 1))));
    else if (type === "hash")
      ask(request, key, "hgetall", (fields) => done(digestOf(type, inOrder(fields, 2))));
    else ask(request, key, "dump", (dump) => done(digestOf(String(type), [String(dump)])));
  });
}

/** What the shard of `key` says; a refusal answers the request. */
function ask(request: Request, key: string, what: string, answered: (reply: Reply) => void): void {
  const { client, consistency, timeoutMs } = request;
  const { shardApi } = client;
  const query =
    what === "type" ? ({ type: "type-of", key } as const) : ({ type: "call", args: [what, key] } as const);
  shardApi.read(shardApi.shardOf(key), query, consistency, timeoutMs, {
    reply: (value) => (value instanceof ErrorReply ? request.reply(value) : answered(value)),
    fail: (error) => request.fail(error),
  });
}

/** The texts of members that take `width` each, by their names. */
function inOrder(reply: Reply, width: number): readonly string[] {
  const texts = reply === null ? [] : replyArray(reply).map(String);
  const members = Array.from({ length: texts.length / width }, (_, at) =>
    texts.slice(at * width, (at + 1) * width),
  );
  return members.sort(([left = ""], [right = ""]) => (left < right ? -1 : 1)).flat();
}

function digestOf(type: string, texts: readonly string[]): string {
  const hash = createHash("sha1").update(type);
  for (const text of texts) hash.update(`${text.length}:`).update(text, "latin1");
  return hash.digest("hex");
}
