/**
 * What this node has learned about where scripts run. A script may use keys that it has not declared, so its shard is only known afterwards.
 * The choice affects speed and the order within a pipeline, never atomicity.
 */
import { SINCE } from "../../base/cluster-version.ts";
import { SCRIPTS_KEPT_BYTES_MAX, SCRIPTS_KEPT_MAX } from "../../base/limits.ts";
import type { CommandContext } from "../../commands/command-context.ts";
import { shardOfCall } from "../../commands/shared/scatter-gather.ts";
import type { ShardMap } from "../../placement/shard-map.ts";

/** A script that has stayed on its shard so often is expected to do so again. */
const TRUSTED_AFTER_RUNS = 16;
const HAS_LEFT = -1;

/**
 * `one-shard`: it is sent to the shard of its keys.
 * `unknown`: it is sent to that shard, and later requests of its connection wait in case it has to run again.
 * `cross-shard`: it has needed other shards before.
 */
export type ScriptRoute = "one-shard" | "unknown" | "cross-shard";

export class ScriptRoutes {
  /** By the source, SHA-1 or function name that clients send: runs without and with a hash tag in the first key. */
  readonly #runs = new Map<string, [plain: number, tagged: number]>();
  #bytes = 0;
  #shardMap: ShardMap | null = null;

  /** `args`: of EVAL, FCALL or one of their variants. */
  routeOf(shardMap: ShardMap, args: readonly string[]): ScriptRoute {
    if (shardMap !== this.#shardMap) {
      this.#shardMap = shardMap;
      this.#runs.clear();
      this.#bytes = 0;
    }
    const runs = this.#runs.get(args[1] ?? "")?.[placeOf(args)] ?? 0;
    if (runs === HAS_LEFT) return "cross-shard";
    return runs < TRUSTED_AFTER_RUNS ? "unknown" : "one-shard";
  }

  /** The script has run on one shard, or has found that it needs others. */
  note(args: readonly string[], hasLeft: boolean): void {
    const script = args[1] ?? "";
    let runs = this.#runs.get(script);
    if (runs === undefined) {
      runs = [0, 0];
      this.#runs.set(script, runs);
      this.#bytes += script.length;
      for (const oldest of this.#runs.keys()) {
        if (this.#runs.size <= SCRIPTS_KEPT_MAX && this.#bytes <= SCRIPTS_KEPT_BYTES_MAX) break;
        this.#runs.delete(oldest);
        this.#bytes -= oldest.length;
      }
    }
    const place = placeOf(args);
    runs[place] = hasLeft || runs[place] === HAS_LEFT ? HAS_LEFT : runs[place] + 1;
  }
}

/** What {@link routeOfScript} needs of a request. */
interface ScriptRequest extends CommandContext {
  readonly client: { readonly services: { readonly scripts: { readonly routes: ScriptRoutes } } };
}

export function routeOfScript(request: ScriptRequest): ScriptRoute {
  const { shardApi, args, client } = request;
  const isKeyless = args[2] === "0";
  let shardMap: ShardMap;
  try {
    shardMap = shardApi.shardMap;
  } catch {
    // The node is no member yet, which the request itself will be told.
    return "unknown";
  }
  if (shardMap.count === 1) return "one-shard";
  if (!shardApi.allows(SINCE.crossShardExecution)) return isKeyless ? "unknown" : "one-shard";
  if (!isKeyless && args[2] !== "1" && shardOfCall(request) === null) return "cross-shard";
  const route = client.services.scripts.routes.routeOf(shardMap, args);
  // A script without declared keys moves to the shard of the first key that it uses.
  return isKeyless && route === "one-shard" ? "unknown" : route;
}

function placeOf(args: readonly string[]): 0 | 1 {
  return args[2] !== "0" && args[3]?.includes("{") === true ? 1 : 0;
}
