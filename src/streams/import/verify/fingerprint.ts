/** Reads a key page by page, with commands that Redis 5 and Crema both have, and reduces it to what can be compared. */

import { held, released } from "../../../foundation/base/import-keys.ts";
import { isHyperLogLog, mergeInto, REGISTERS } from "../../../storage/store/collections/register-text.ts";
import { ImportFailed } from "../failures.ts";
import type { Client } from "../resp/client.ts";
import type { Reply } from "../resp/reply-parser.ts";

export interface Fingerprint {
  /** The key's type as TYPE returns it; "none" for a missing key. */
  readonly type: string;
  /** The sum of the hashes of all members, so their order counts only where a member includes its position. */
  readonly digest: bigint;
  /** When the key expires, or -1 if it does not. */
  readonly expiresAtMs: number;
}

/** One database of the source or of Crema. */
export interface Side {
  readonly client: Client;
  readonly isSource: boolean;
  /** Whether the server has PEXPIRETIME. Redis 5 and 6 return only the remaining time. */
  readonly hasExpiryTimes: boolean;
  readonly hasFieldExpiry: boolean;
  hash(text: string): bigint;
}

type Add = (...parts: readonly unknown[]) => void;
type Reader = (side: Side, key: string, add: Add) => Promise<void>;

const PAGE_BYTES = 256 * 1024;
const PAGE_MEMBERS = 500;
/** Matches the errors which show that the key was deleted or replaced between two commands. */
const CHANGED = /WRONGTYPE|NOGROUP|no such key/;

/** Returns the fingerprint of a key, or null if the key changed while it was read. */
export async function fingerprintOf(side: Side, key: string): Promise<Fingerprint | null> {
  const expiry = side.hasExpiryTimes ? "PEXPIRETIME" : "PTTL";
  const [type, time] = (await side.client.callAll([
    ["TYPE", key],
    [expiry, key],
  ])) as [string, number];
  const expiresAtMs = realTime(side, time < 0 || side.hasExpiryTimes ? time : Date.now() + time);
  let digest = 0n;
  try {
    await READERS.get(type)?.(side, key, (...parts) => {
      digest += side.hash(parts.map((part) => `${String(part).length}:${part}`).join(""));
    });
  } catch (error) {
    if (error instanceof ImportFailed && CHANGED.test(error.message)) return null;
    throw error;
  }
  return { type, digest, expiresAtMs };
}

/** Normalizes an expiry time, so that a time on the source equals its held or released form on Crema. */
function realTime({ isSource }: Side, atMs: number): number {
  return atMs < 0 ? -1 : released(isSource ? held(atMs) : atMs);
}

const READERS: ReadonlyMap<string, Reader> = new Map(
  Object.entries({
    async string({ client }, key, add) {
      for (let from = 0; ; from += PAGE_BYTES) {
        const page = (await client.call("GETRANGE", key, `${from}`, `${from + PAGE_BYTES - 1}`)) as string;
        add(from, (from === 0 ? registersOf(page) : null) ?? page);
        if (page.length < PAGE_BYTES) return;
      }
    },
    async list({ client }, key, add) {
      for (let from = 0; ; from += PAGE_MEMBERS) {
        const page = (await client.call("LRANGE", key, `${from}`, `${from + PAGE_MEMBERS - 1}`)) as string[];
        add(from, ...page);
        if (page.length < PAGE_MEMBERS) return;
      }
    },
    async set({ client }, key, add) {
      for await (const members of client.scan(["SSCAN", key])) for (const member of members) add(member);
    },
    async zset({ client }, key, add) {
      for await (const page of client.scan(["ZSCAN", key]))
        for (let at = 0; at < page.length; at += 2)
          add(page[at], Number(page[at + 1]?.replace("inf", "Infinity")));
    },
    async hash(side, key, add) {
      for await (const page of side.client.scan(["HSCAN", key])) {
        const fields = page.filter((_, at) => at % 2 === 0);
        const times = side.hasFieldExpiry
          ? ((await side.client.call("HPEXPIRETIME", key, "FIELDS", `${fields.length}`, ...fields)) as
              | number[]
              | null)
          : null;
        for (const [at, field] of fields.entries())
          add(field, page[2 * at + 1], realTime(side, times?.[at] ?? -1));
      }
    },
    async stream({ client }, key, add) {
      const [info, groups] = await client.callAll([
        ["XINFO", "STREAM", key],
        ["XINFO", "GROUPS", key],
      ]);
      add(property(info, "last-generated-id"));
      for await (const [id, fields] of byId((from) =>
        client.call("XRANGE", key, from, "+", "COUNT", `${PAGE_MEMBERS}`),
      ))
        add(id, JSON.stringify(fields));
      for (const group of groups as Reply[]) {
        const name = property(group, "name");
        add("group", name, property(group, "last-delivered-id"));
        const pending = byId((from) => client.call("XPENDING", key, name, from, "+", `${PAGE_MEMBERS}`));
        for await (const [id, consumer, , deliveries] of pending)
          add("pending", name, id, consumer, deliveries);
      }
    },
  } satisfies Record<string, Reader>),
);

/** Returns a HyperLogLog's registers, or null for other strings. Equal HyperLogLogs may differ in encoding and cached count. */
function registersOf(text: string): string | null {
  if (!isHyperLogLog(text)) return null;
  const ranks = new Uint8Array(REGISTERS);
  return mergeInto(ranks, text) ? Buffer.from(ranks).toString("latin1") : null;
}

function property(pairs: Reply | undefined, name: string): string {
  const list = pairs as readonly Reply[];
  return String(list[list.findIndex((item, at) => at % 2 === 0 && item === name) + 1]);
}

/** Rows that begin with a stream id. Each page starts at the last id of the one before, since Redis 5 has no exclusive ranges. */
async function* byId(read: (from: string) => Promise<Reply>): AsyncGenerator<readonly Reply[], void> {
  for (let from = "-"; ;) {
    const rows = (await read(from)) as readonly (readonly Reply[])[];
    yield* rows.filter(([id]) => id !== from);
    if (rows.length < PAGE_MEMBERS) return;
    from = String(rows.at(-1)?.[0]);
  }
}
