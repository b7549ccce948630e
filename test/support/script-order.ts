import type { ScriptOrder } from "../../src/storage/shard/scripts/script-runner.ts";

/** To run a script that concerns no key, on the only shard. */
export const SCRIPT_ORDER: ScriptOrder = Object.freeze({
  name: "",
  keys: [],
  args: [],
  database: 0,
  isReadOnly: false,
  seed: 1,
  atMs: 0,
  shard: 0,
  shardCount: 1,
  rights: "",
});
