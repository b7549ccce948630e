import { answerScan } from "./key-listing.ts";
import type { QuerySpec } from "../query-spec.ts";

/**
 * Reply: [next position, keys]. Positions are opaque; 0 starts and 0 ends a scan. A key that exists during
 * the whole scan is returned at least once. A scan ends whatever is written meanwhile. `count` is the number
 * of keys to look at, as in Redis SCAN COUNT.
 */
export interface ScanQuery {
  readonly type: "scan";
  readonly position: number;
  readonly count: number;
  readonly pattern: string | null;
  /** Only keys whose values TYPE calls so. Left out: all. Needs `SINCE.collections`. */
  readonly kind?: string;
}

/** Flags: what follows. */
const WITH_PATTERN = 0b01;
const WITH_KIND = 0b10;

export const scanQuery: QuerySpec<ScanQuery> = {
  type: "scan",
  tag: 11,
  uses: false,
  write(writer, { position, count, pattern, kind }) {
    writer.varint(position);
    writer.varint(count);
    writer.u8((pattern === null ? 0 : WITH_PATTERN) | (kind === undefined ? 0 : WITH_KIND));
    if (pattern !== null) writer.latin1(pattern);
    if (kind !== undefined) writer.latin1(kind);
  },
  read(reader) {
    const position = reader.varint();
    const count = reader.varint();
    const flags = reader.u8();
    if (flags > (WITH_PATTERN | WITH_KIND)) reader.fail(`scan with flags ${flags}`);
    const pattern = (flags & WITH_PATTERN) === 0 ? null : reader.latin1();
    const scan = { type: "scan", position, count, pattern } as const;
    return (flags & WITH_KIND) === 0 ? scan : { ...scan, kind: reader.latin1() };
  },
  carry: () => {},
  answer: ({ shard, cursors }, query, nowMs) => answerScan(shard, cursors, query, nowMs),
};
