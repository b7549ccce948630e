/** The database and the key that a request to `/keys` or `/memory` concerns. */

import { refusalOfKey } from "../../execution/commands/database-arguments.ts";
import { DATABASES, nameIn } from "../../foundation/base/databases.ts";
import { binaryFromText } from "../../storage/shard-codec/binary-text.ts";
import { badRequest } from "./http-failure.ts";
import type { HttpRequest } from "./http-request.ts";

/** Returns the database given by `?db=`. A database above 0 needs the right to SELECT it. */
export function databaseIn(request: HttpRequest): number {
  const text = request.query("db") ?? "0";
  const database = Number(text);
  if (!/^\d{1,2}$/.test(text) || database >= DATABASES)
    throw badRequest(`db must be an integer from 0 to ${DATABASES - 1}`);
  if (database === 0) return 0;
  request.caller.check(`select|${database}`, "");
  return database;
}

/** Returns the key in the path in its stored form: a binary string with its database prefix. */
export function storedName(request: HttpRequest): string {
  const database = databaseIn(request);
  const key = binaryFromText(request.parameter);
  const refusal = refusalOfKey(key, database);
  if (refusal !== null) throw badRequest(refusal.replace(/^ERR /, ""));
  return nameIn(database, key);
}
