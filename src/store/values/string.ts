import { readValue, writeValue } from "../../base/field-codec.ts";
import type { ValueKind } from "../value-kind.ts";

/** Bytes as a binary string: one character for each. Never changed in place. */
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
