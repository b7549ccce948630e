/** A shard that runs scripts and functions, with or without the meter of cluster version 3. */

import { SHARD_COMMANDS } from "../../src/execution/commands/command-table.ts";
import { LuaScripts } from "../../src/execution/scripts/lua-scripts.ts";
import { bootNonce, logIndex, nodeId, shardId } from "../../src/foundation/base/ids.ts";
import { CacheMachine } from "../../src/storage/shard/cache-machine.ts";
import { UNVERSIONED_RULES } from "../../src/storage/shard/current-entry.ts";
import type { LogOp } from "../../src/storage/shard/log-op.ts";
import { ErrorReply, type Reply } from "../../src/storage/shard/reply.ts";
import { NEWEST_RULES } from "./entry-rules.ts";
import { sha1 } from "./script-name.ts";
import { SCRIPT_ORDER } from "./script-order.ts";

export const createRunner = (): LuaScripts => new LuaScripts(() => shardId(0));

export class ScriptReplica {
  readonly machine: CacheMachine;
  readonly #isMetered: boolean;
  #index = 0;

  constructor(isMetered: boolean, runner = createRunner()) {
    this.#isMetered = isMetered;
    this.machine = new CacheMachine({}, null, runner, SHARD_COMMANDS);
    const boot = bootNonce("00000000000000bb");
    this.#apply({ type: "open-session", node: nodeId("00000000000000aa"), boot });
  }

  /** The result as a flat list of letters and values, or the text of the refusal. */
  eval(source: string, ...args: string[]): Reply {
    const order = { ...SCRIPT_ORDER, name: sha1(source), args, tells: "calls" as const };
    return this.#apply({ type: "run-script", source, order });
  }

  load(library: string): Reply {
    return this.#apply({ type: "change-libraries", removed: null, added: [library], replaces: true });
  }

  /** Runs `body` as the only function of a library. */
  fcall(body: string): Reply {
    const loaded = this.load(
      `#!lua name=lib\nredis.register_function('f', function(KEYS, ARGV) ${body}\nend)`,
    );
    if (typeof loaded === "string") return loaded;
    return this.#apply({ type: "call-function", order: { ...SCRIPT_ORDER, name: "f" } });
  }

  #apply(command: LogOp): Reply {
    const sequence = this.#index++;
    const entry = [{ session: Math.min(sequence, 1), sequence, lowWater: sequence, command }];
    const [reply] = this.machine.apply(
      logIndex(this.#index),
      1_000,
      entry,
      this.#isMetered ? NEWEST_RULES : UNVERSIONED_RULES,
    );
    return reply instanceof ErrorReply ? reply.text : (reply as Reply);
  }
}
