import { readDatabase } from "../../../foundation/base/field-codec.ts";
import type { QuerySpec } from "../query-spec.ts";
import { answerCount, answerRandomKey, answerScan, countPrice } from "./key-listing.ts";
import {
  type CountQuery,
  countQuery,
  type RandomKeyQuery,
  randomKeyQuery,
  type ScanQuery,
  scanQuery,
} from "./keyspace.ts";

/** Asks of any database what `query` asks of database 0. Reply: as that of `query`. */
export interface OfDatabaseQuery {
  readonly type: "of-database";
  readonly database: number;
  readonly query: CountQuery | RandomKeyQuery | ScanQuery;
}

export const ofDatabaseQuery: QuerySpec<OfDatabaseQuery> = {
  type: "of-database",
  tag: 35,
  uses: false,
  write(writer, { database, query }) {
    writer.u8(database);
    if (query.type === "count") {
      writer.u8(countQuery.tag);
    } else if (query.type === "scan") {
      writer.u8(scanQuery.tag);
      scanQuery.write(writer, query);
    } else {
      writer.u8(randomKeyQuery.tag);
      randomKeyQuery.write(writer, query);
    }
  },
  read(reader) {
    const database = readDatabase(reader);
    const tag = reader.u8();
    const spec = [countQuery, scanQuery, randomKeyQuery].find((each) => each.tag === tag);
    const query = spec?.read(reader) ?? reader.fail(`database query with unexpected tag ${tag}`);
    return { type: "of-database", database, query };
  },
  carry: () => {},
  price: (shard, { query }) => (query.type === "count" ? countPrice(shard) : 0),
  answer({ shard, cursors }, { database, query }, nowMs) {
    switch (query.type) {
      case "count":
        return answerCount(shard, nowMs, database);
      case "scan":
        return answerScan(shard, cursors, query, nowMs, database);
      default:
        return answerRandomKey(shard, cursors, query.pick, nowMs, database);
    }
  },
};
