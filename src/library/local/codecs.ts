/** The codecs of the cluster's API, for typed values and collections. */

import { packValue, unpackValue } from "../../foundation/encoding/packed-values.ts";
import { checkOptions } from "../../requests/contracts/call-options.ts";
import { type CodecChoice, ValueCodec } from "../api/value-codec.ts";

/** Options of typed values and collections. */
export interface CodecOptions<Value> {
  /** How values are stored. Default: `packed`. */
  readonly codec?: CodecChoice<Value>;
}

const SOURCE = Object.freeze({ cache: { packed: { encode: packValue, decode: unpackValue } } });

export function codecOf<Value>(options: CodecOptions<Value> = {}): ValueCodec<Value> {
  checkOptions(options, { codec: true });
  return new ValueCodec(() => SOURCE, options.codec);
}
