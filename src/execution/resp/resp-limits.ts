/**
 * Limits on what one RESP client can make this node hold in memory. Each is checked while bytes arrive,
 * before memory is allocated for them.
 */
import { STRING_BYTES_MAX } from "../../foundation/base/limits.ts";

/** The parser's limits. All are inclusive. */
export interface RespParserLimits {
  /** Arguments of one request, the command's name included. Default 1,048,576, as Redis. */
  readonly argumentsMax: number;
  /** Bytes of one argument. Default 512 MiB, as Redis. */
  readonly bulkBytesMax: number;
  /** Bytes of an inline request or of a length line. Default 65,536, as Redis. */
  readonly lineBytesMax: number;
  /** Bytes of all arguments of one request together. Default 256 MiB. Long arguments have `bulkBytesMax` in addition. */
  readonly requestBytesMax: number;
}

export const DEFAULT_RESP_PARSER_LIMITS: RespParserLimits = Object.freeze({
  argumentsMax: 1_048_576,
  bulkBytesMax: STRING_BYTES_MAX,
  lineBytesMax: 65_536,
  requestBytesMax: 256 * 1024 * 1024,
});
