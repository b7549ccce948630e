/** The one stream of commands that a replica of Redis reads, made of the effects that come from several nodes. */

import { requestText } from "../../../execution/resp/request-text.ts";
import { DEFAULT_RESP_PARSER_LIMITS } from "../../../execution/resp/resp-limits.ts";
import { RespRequestParser } from "../../../execution/resp/resp-request-parser.ts";
import { assert } from "../../../foundation/base/assert.ts";
import { TOGETHER, TOGETHER_END } from "../../../streams/changes/redis-feed/feed-backlog.ts";

/** The backlog that they come from has a limit. */
const ANY = Number.MAX_SAFE_INTEGER;
const LIMITS = { ...DEFAULT_RESP_PARSER_LIMITS, argumentsMax: ANY, bulkBytesMax: ANY, requestBytesMax: ANY };

const MULTI = requestText(["MULTI"]);
const EXEC = requestText(["EXEC"]);

export class CommandStream {
  readonly #settings: { readonly unlinks: boolean };
  /** That of the last command; null before the first. */
  #database: string | null = null;

  constructor(settings: { readonly unlinks: boolean }) {
    this.#settings = settings;
  }

  /** For the bytes of one node. It answers the commands that are whole by now, to be sent before any others. */
  source(): (bytes: Uint8Array) => string {
    let text = "";
    let together: string[][] | null = null;
    const parser = new RespRequestParser((effect) => {
      if (effect[0] === TOGETHER) {
        together = [];
      } else if (effect[0] === TOGETHER_END) {
        text += MULTI + together?.map((each) => this.#textOf(each)).join("") + EXEC;
        together = null;
      } else if (together === null) {
        text += this.#textOf(effect);
      } else {
        together.push(effect);
      }
    }, LIMITS);
    return (bytes) => {
      text = "";
      const error = parser.push(bytes);
      assert(error === null, "effects come as requests", { error });
      return text;
    };
  }

  #textOf([database = "", ...args]: readonly string[]): string {
    const selecting = database === this.#database ? "" : requestText(["SELECT", database]);
    this.#database = database;
    if (args[0] === "DEL" && this.#settings.unlinks) args[0] = "UNLINK";
    return selecting + requestText(args);
  }
}
