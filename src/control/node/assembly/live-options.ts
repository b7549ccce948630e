/** The options of one instance of a node. Those that belong to the cluster follow its map, and the others never change. */

import type { ClusterMap } from "../../../fleet/cluster/cluster-map.ts";
import { optionsIn, ownsOptions } from "../../../fleet/cluster/settings/cluster-options.ts";
import type { Closeable } from "../../../foundation/base/close-stack.ts";
import type { NodeOptions } from "../../../foundation/config/options.ts";

type OptionName = keyof NodeOptions;

export class LiveOptions {
  /** The options in force. A part that copies one of the cluster's must {@link watch} it. */
  readonly values: NodeOptions;
  readonly #watchers: { readonly names: readonly OptionName[]; readonly onChange: () => void }[] = [];
  #followed: ClusterMap["shared"];

  constructor(given: NodeOptions) {
    this.values = { ...given };
  }

  /** Takes the cluster's options from `map`. Must be called before anything else acts on that map. */
  follow(map: ClusterMap): void {
    const { shared } = map;
    if (shared === undefined || shared === this.#followed || !ownsOptions(map)) return;
    this.#followed = shared;
    const before = { ...this.values };
    const next = { ...before, ...optionsIn(shared.config) };
    // Without a period, or with a provider that omits machines behind a partition, that trust could split the cluster.
    if (next.autoRecoverMs === 0 || next.seeds.some((seed) => seed.startsWith("mdns:")))
      next.trustSeedProvider = false;
    Object.assign(this.values, next);
    for (const { names, onChange } of this.#watchers)
      if (names.some((name) => String(before[name]) !== String(next[name]))) onChange();
  }

  /** Calls `onChange` whenever one of the options `names` has changed. */
  watch(names: readonly OptionName[], onChange: () => void): void {
    this.#watchers.push({ names, onChange });
  }

  /** Opens a part, and replaces it whenever one of the options `names` has changed. `open` returns null if the part is not needed. */
  keep(names: readonly OptionName[], open: () => { close(): void } | null): Closeable {
    let part = open();
    this.watch(names, () => {
      part?.close();
      part = open();
    });
    return { close: () => part?.close() };
  }
}
