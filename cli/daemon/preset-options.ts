/** The options that `--preset` comes to on this machine, for the parts of `crema-node` that need them before the node runs. */
import type { NodeOptions } from "../../src/foundation/config/options.ts";
import { isPresetName, PRESETS } from "../../src/foundation/config/presets.ts";
import { derivedMemoryLimit } from "../../src/network/net/data-memory.ts";
import { autoWorkerCount } from "../../src/runtime/run/workers/worker-count.ts";
import type { DaemonSettings } from "./settings.ts";

/** Returns the defaults that the preset in `settings` replaces. Without a preset the result is empty. */
export function presetOptions({ node, workers }: DaemonSettings): Partial<NodeOptions> {
  if (!isPresetName(node.preset)) return {};
  const maxMemoryBytes = derivedMemoryLimit({
    workers: workers === "auto" ? autoWorkerCount() : workers,
    hasDisk: node.dataDir != null,
    isEmbedded: false,
  });
  return { ...PRESETS[node.preset], maxMemoryBytes };
}
