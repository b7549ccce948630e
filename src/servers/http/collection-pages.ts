/** Reads a collection of any type in pages, for `GET /keys/<key>`. */
import { replyArray } from "../../execution/commands/replies/reply-forms.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import { badRequest } from "./http-failure.ts";

const PAGE_MEMBERS_MAX = 100;

export interface CollectionPage {
  /** Each member as binary strings: a field and its value, a member and its score, or an entry's id and fields. */
  readonly members: readonly (readonly string[])[];
  /** Null on the last page. */
  readonly cursor: string | null;
  readonly firstIndex?: number;
}

/** Runs the collection's read command with `args` behind the key. */
type Read = (args: readonly string[]) => Promise<Reply>;

export interface Collection {
  readonly sizeCommand: string;
  readonly readCommand: "hscan" | "lrange" | "sscan" | "zrange" | "xrange";
  page(read: Read, cursor: string | undefined): Promise<CollectionPage>;
}

/** The collections by their name in `TYPE`. */
export const COLLECTIONS: ReadonlyMap<string, Collection> = new Map<string, Collection>([
  ["hash", { sizeCommand: "hlen", readCommand: "hscan", page: (read, cursor) => scanned(read, 2, cursor) }],
  ["set", { sizeCommand: "scard", readCommand: "sscan", page: (read, cursor) => scanned(read, 1, cursor) }],
  ["list", { sizeCommand: "llen", readCommand: "lrange", page: (read, cursor) => ranked(read, [], cursor) }],
  [
    "zset",
    {
      sizeCommand: "zcard",
      readCommand: "zrange",
      page: (read, cursor) => ranked(read, ["WITHSCORES"], cursor),
    },
  ],
  ["stream", { sizeCommand: "xlen", readCommand: "xrange", page: entries }],
]);

/** One step of a scan can return more than a page, so the cursor also counts the members of that step that were shown. */
async function scanned(read: Read, width: number, cursor = "0.0"): Promise<CollectionPage> {
  const [position = "", skipped = ""] = checked(cursor, /^\d{1,20}\.\d{1,9}$/).split(".");
  const [next, items] = replyArray(await read([position, "COUNT", String(PAGE_MEMBERS_MAX)]));
  const all = membersIn(items ?? null, width);
  const end = Number(skipped) + PAGE_MEMBERS_MAX;
  const nextStep = String(next) === "0" ? null : `${next}.0`;
  return {
    members: all.slice(Number(skipped), end),
    cursor: end < all.length ? `${position}.${end}` : nextStep,
  };
}

async function ranked(read: Read, extras: readonly string[], cursor = "0"): Promise<CollectionPage> {
  const firstIndex = Number(checked(cursor, /^\d{1,15}$/));
  const next = String(firstIndex + PAGE_MEMBERS_MAX);
  const all = membersIn(await read([String(firstIndex), next, ...extras]), 1 + extras.length);
  return {
    members: all.slice(0, PAGE_MEMBERS_MAX),
    cursor: all.length > PAGE_MEMBERS_MAX ? next : null,
    firstIndex,
  };
}

async function entries(read: Read, cursor = "0-0"): Promise<CollectionPage> {
  const first = checked(cursor, /^\d{1,20}-\d{1,20}$/);
  const all = membersIn(await read([first, "+", "COUNT", String(PAGE_MEMBERS_MAX + 1)]), 1);
  return { members: all.slice(0, PAGE_MEMBERS_MAX), cursor: all[PAGE_MEMBERS_MAX]?.[0] ?? null };
}

function checked(cursor: string, form: RegExp): string {
  if (form.test(cursor) && cursor.split(/[.-]/).every((part) => BigInt(part) < 2n ** 64n)) return cursor;
  throw badRequest("cursor must be the value from the previous response");
}

function membersIn(reply: Reply, width: number): readonly (readonly string[])[] {
  const items = replyArray(reply);
  const members: string[][] = [];
  for (let at = 0; at < items.length; at += width) members.push(items.slice(at, at + width).flatMap(texts));
  return members;
}

/** An entry of a stream is its id and its fields. */
function texts(value: Reply): readonly string[] {
  return Array.isArray(value) ? value.flatMap(texts) : [String(value)];
}
