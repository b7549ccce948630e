/**
 * The presets of `--preset`. A preset replaces defaults, so every option and every cluster setting overrides it. It also gives each
 * node a memory limit, which depends on the machine and is therefore not listed here.
 * @see docs/guides/cluster-settings.md
 */
// @public

/** The options that each preset chooses. */
export const PRESETS = Object.freeze({
  cache: { evictionPolicy: "lfu" },
  store: { evictionPolicy: "none" },
} as const);

/** The name of a preset. */
export type PresetName = keyof typeof PRESETS;

/** Whether `name` is a preset of this release. */
export function isPresetName(name: unknown): name is PresetName {
  return typeof name === "string" && Object.hasOwn(PRESETS, name);
}

/** Whether a node with these options must have a data directory before it starts, because it may found a `store`. */
export function storeNeedsDisk(options: {
  readonly preset?: string;
  readonly weight?: number;
  readonly inMemory?: boolean;
}): boolean {
  return options.preset === "store" && options.weight !== 0 && options.inMemory !== true;
}
