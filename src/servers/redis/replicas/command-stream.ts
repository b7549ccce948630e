/** The stream of commands that a replica of Redis reads, made of the effects of its feed. */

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
  /** The effects of the group that has begun; null outside a group. */
  #together: string[][] | null = null;
  #text = "";
  readonly #parser = new RespRequestParser((effect) => this.#take(effect), LIMITS);

  constructor(settings: { readonly unlinks: boolean }) {
    this.#settings = settings;
  }

  /** Takes the next bytes of the feed, and returns the commands that are whole by now. */
  push(bytes: Uint8Array): string {
    this.#text = "";
    const error = this.#parser.push(bytes);
    assert(error === null, "effects come as requests", { error });
    return this.#text;
  }

  #take(effect: string[]): void {
    if (effect[0] === TOGETHER) {
      this.#together = [];
    } else if (effect[0] === TOGETHER_END) {
      this.#text += MULTI + this.#together?.map((each) => this.#textOf(each)).join("") + EXEC;
      this.#together = null;
    } else if (this.#together === null) {
      this.#text += this.#textOf(effect);
    } else {
      this.#together.push(effect);
    }
  }

  #textOf([database = "", ...args]: readonly string[]): string {
    const selecting = database === this.#database ? "" : requestText(["SELECT", database]);
    this.#database = database;
    if (args[0] === "DEL" && this.#settings.unlinks) args[0] = "UNLINK";
    return selecting + requestText(args);
  }
}
