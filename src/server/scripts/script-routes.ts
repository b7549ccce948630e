/**
 * What this node has learned about where scripts run. A script may use keys that it has not declared, so its shard is only known afterwards.
 * The choice affects only speed.
 */
import { SINCE, type VersionGate } from "../../base/cluster-version.ts";
import { CremaError } from "../../base/errors.ts";
import { SCRIPTS_KEPT_BYTES_MAX, SCRIPTS_KEPT_MAX } from "../../base/limits.ts";
import type { CommandContext } from "../../commands/command-context.ts";
import { shardOfCall } from "../../commands/shared/scatter-gather.ts";
import type { ShardMap } from "../../placement/shard-map.ts";

/**
 * `declared`: it uses only its declared keys, which are on one shard.
 * `confined`: it cannot leave its shard, because of the cluster version.
 * `one-shard`: it is sent to the shard of its keys, where it has stayed so far.
 * `unknown`: it has not run yet, or declares no key.
 * `cross-shard`: it has needed other shards before.
 */
export type ScriptRoute = "declared" | "confined" | "one-shard" | "unknown" | "cross-shard";

export class ScriptRoutes {
  /** By the source, SHA-1 or function name that clients send: the route without and with a hash tag in the first key. */
  readonly #routes = new Map<string, [plain: ScriptRoute, tagged: ScriptRoute]>();
  #bytes = 0;
  #shardMap: ShardMap | null = null;

  /** `args`: of EVAL, FCALL or one of their variants. */
  routeOf(shardMap: ShardMap, args: readonly string[]): ScriptRoute {
    if (shardMap !== this.#shardMap) {
      this.#shardMap = shardMap;
      this.#routes.clear();
      this.#bytes = 0;
    }
    return this.#routes.get(args[1] ?? "")?.[placeOf(args)] ?? "unknown";
  }

  /** The script has run on one shard, or has found that it needs others. */
  note(args: readonly string[], hasLeft: boolean): void {
    const script = args[1] ?? "";
    let routes = this.#routes.get(script);
    if (routes === undefined) {
      routes = ["unknown", "unknown"];
      this.#routes.set(script, routes);
      this.#bytes += script.length;
      for (const oldest of this.#routes.keys()) {
        if (this.#routes.size <= SCRIPTS_KEPT_MAX && this.#bytes <= SCRIPTS_KEPT_BYTES_MAX) break;
        this.#routes.delete(oldest);
        this.#bytes -= oldest.length;
      }
    }
    const place = placeOf(args);
    if (routes[place] !== "cross-shard") routes[place] = hasLeft ? "cross-shard" : "one-shard";
  }
}

/** What {@link routeOfScript} needs of a request. */
interface ScriptRequest extends CommandContext {
  readonly client: {
    readonly services: {
      readonly scripts: {
        readonly routes: ScriptRoutes;
        needsLookup(name: string, gate: VersionGate): boolean;
        usesOnlyDeclaredKeys(text: string, isNamed: boolean): boolean;
      };
    };
  };
}

export function routeOfScript(request: ScriptRequest): ScriptRoute {
  const { shardApi, args, client, spec } = request;
  const isKeyless = args[2] === "0";
  const shardMap = knownShardMap(shardApi);
  if (shardMap === null) return "unknown";
  const { scripts } = client.services;
  const areApart = !isKeyless && args[2] !== "1" && shardOfCall(request) === null;
  const mayBeDeclared = !isKeyless && !areApart && spec.name.startsWith("eval");
  if (mayBeDeclared && scripts.usesOnlyDeclaredKeys(args[1] ?? "", spec.name.startsWith("evalsha")))
    return "declared";
  if (spec.name.startsWith("evalsha") && scripts.needsLookup(args[1] ?? "", shardApi)) return "unknown";
  if (shardMap.count === 1 && !shardApi.allows(SINCE.scriptInspection)) return "confined";
  if (!shardApi.allows(SINCE.crossShardExecution)) return isKeyless ? "unknown" : "confined";
  if (areApart) return "cross-shard";
  const route = scripts.routes.routeOf(shardMap, args);
  // A script without declared keys moves to the shard of the first key that it uses.
  return isKeyless && route === "one-shard" ? "unknown" : route;
}

/** null: the node is no member yet, which a request reports when it runs. */
export function knownShardMap(shardApi: CommandContext["shardApi"]): ShardMap | null {
  try {
    return shardApi.shardMap;
  } catch (error) {
    if (error instanceof CremaError) return null;
    throw error;
  }
}

function placeOf(args: readonly string[]): 0 | 1 {
  return args[2] !== "0" && args[3]?.includes("{") === true ? 1 : 0;
}
