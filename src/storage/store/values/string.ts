import { readValue, writeValue } from "../../../foundation/base/field-codec.ts";
import type { ValueKind } from "../value-kind.ts";

/** Bytes as a binary string: one character for each. A long one becomes a `PagedString` when a part of it is written. */
export const stringKind: ValueKind<string> = {
  name: "string",
  tags: [4, 5],
  is: (value) => typeof value === "string",
  bytesOf: (value) => value.length,
  freeze: (value) => value,
  digest: (hash, value) => hash.text(value),
  write: writeValue,
  read: readValue,
};
