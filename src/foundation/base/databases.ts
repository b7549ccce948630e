/**
 * The numbered databases of Redis clients. Every key of a shard has one name. In database 0, which is also that of programs and of HTTP, this is the
 * key itself; in another one a mark and the number of the database stand in front of it. So nothing that stores, sends, expires or evicts keys
 * has to know of databases. @see docs/decisions/0038-databases.md
 */
import { KEY_BYTES_MAX } from "./limits.ts";

/** How many there are: 0 .. 15, as Redis has them. */
export const DATABASES = 16;

/** Some of these bytes occur in no UTF-8 text, so neither programs nor HTTP can write such a key; Redis clients are refused. */
const MARK = "\xff\x9d\xc1\x8e\xf5\xb2\xe7";
export const DATABASE_MARK_START = MARK.charCodeAt(0);

/** By how much a name is longer than its key, except in database 0. */
export const DATABASE_MARK_BYTES = MARK.length + 1;

/** SWAPDB can move the longest key of database 0 into another database. */
export const NAME_BYTES_MAX = KEY_BYTES_MAX + DATABASE_MARK_BYTES;

/** The name of `key` in `database`. */
export function nameIn(database: number, key: string): string {
  return database === 0 ? key : MARK + String.fromCharCode(database) + key;
}

/** The database of the key with this name. */
export function databaseOf(name: string): number {
  if (name.charCodeAt(0) !== DATABASE_MARK_START || !name.startsWith(MARK)) return 0;
  const database = name.charCodeAt(MARK.length);
  return database > 0 && database < DATABASES ? database : 0;
}

/** Where the key begins in its name. */
export function keyStart(name: string): number {
  return databaseOf(name) === 0 ? 0 : DATABASE_MARK_BYTES;
}

/** Whether the key that has this name is within the limit of keys. */
export function fitsKeyLimit(name: string): boolean {
  return name.length <= KEY_BYTES_MAX || name.length - keyStart(name) <= KEY_BYTES_MAX;
}

/** The key that has this name. */
export function keyOf(name: string): string {
  return name.charCodeAt(0) === DATABASE_MARK_START ? name.slice(keyStart(name)) : name;
}

/** `text`, which names keys for people, without the marks. */
export function withoutMarks(text: string): string {
  const [before = "", ...parts] = text.split(MARK);
  return before + parts.map((part) => part.slice(1)).join("");
}
