/** Which scripts have needed keys of other shards than that of their declared keys, as far as this node has seen. It affects only speed. */

import type { ShardMap } from "../../../fleet/placement/shard-map.ts";
import { SCRIPTS_KEPT_BYTES_MAX, SCRIPTS_KEPT_MAX } from "../../../foundation/base/limits.ts";

export class ScriptRoutes {
  /** By the source, SHA-1 or function name that clients send: the result without and with a hash tag in the first key. */
  readonly #hasLeft = new Map<string, [plain?: boolean, tagged?: boolean]>();
  #bytes = 0;
  #shardMap: ShardMap | null = null;

  /** `args`: of EVAL, FCALL or one of their variants. undefined: the script has not run with these shards. */
  hasLeft(shardMap: ShardMap, args: readonly string[]): boolean | undefined {
    if (shardMap !== this.#shardMap) {
      this.#shardMap = shardMap;
      this.#hasLeft.clear();
      this.#bytes = 0;
    }
    return this.#hasLeft.get(args[1] ?? "")?.[placeOf(args)];
  }

  /** The script has run on one shard, or has found that it needs others. */
  note(args: readonly string[], hasLeft: boolean): void {
    const script = args[1] ?? "";
    let results = this.#hasLeft.get(script);
    if (results === undefined) {
      results = [];
      this.#hasLeft.set(script, results);
      this.#bytes += script.length;
      for (const oldest of this.#hasLeft.keys()) {
        if (this.#hasLeft.size <= SCRIPTS_KEPT_MAX && this.#bytes <= SCRIPTS_KEPT_BYTES_MAX) break;
        this.#hasLeft.delete(oldest);
        this.#bytes -= oldest.length;
      }
    }
    results[placeOf(args)] ||= hasLeft;
  }
}

function placeOf(args: readonly string[]): 0 | 1 {
  return args[2] !== "0" && args[3]?.includes("{") === true ? 1 : 0;
}
