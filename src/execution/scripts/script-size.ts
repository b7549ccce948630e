/** Refuses a text whose compiled form would take too much memory, without compiling it. */
import { SCRIPT_TOKENS_MAX } from "../../foundation/base/limits.ts";
import { type ErrorReply, refusal } from "../../storage/shard/reply.ts";
import { Lexer } from "../lua/syntax/lexer.ts";
import { LuaSyntaxError } from "../lua/syntax/syntax-error.ts";
import { CompiledCache } from "./compiled-cache.ts";

const TOO_MANY_TOKENS = refusal(`ERR the script is too large: it may have ${SCRIPT_TOKENS_MAX} tokens`);
const KNOWN_MAX = 100;

export class ScriptSizes {
  readonly #known = new CompiledCache<ErrorReply | null>(KNOWN_MAX);

  /** `key` identifies the source. */
  refusalOf(key: string, source: string): ErrorReply | null {
    if (source.length <= SCRIPT_TOKENS_MAX) return null;
    const known = this.#known.get(key);
    if (known !== undefined) return known;
    const refused = hasTooManyTokens(source) ? TOO_MANY_TOKENS : null;
    this.#known.add(key, refused, source, 0);
    return refused;
  }
}

function hasTooManyTokens(source: string): boolean {
  const lexer = new Lexer(source, "");
  try {
    for (let count = 0; count <= SCRIPT_TOKENS_MAX; count++)
      if (lexer.next().kind === "end of text") return false;
    return true;
  } catch (error) {
    // The parser stops at the same place at the latest, and reports the error.
    if (error instanceof LuaSyntaxError) return false;
    throw error;
  }
}
