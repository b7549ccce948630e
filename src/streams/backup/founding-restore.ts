/** One attempt to load a backup into a cluster that was founded with `--restore-from`. @see docs/decisions/0013-backups.md */
import type { ClusterMap } from "../../fleet/cluster/cluster-map.ts";
import { POLICY, PRESET } from "../../fleet/cluster/settings/preset.ts";
import { repairChange, repairStateOf } from "../../fleet/cluster/settings/repair-state.ts";
import { PENDING, RESTORED_AT, restoreSetting } from "../../fleet/cluster/settings/restore-state.ts";
import { isShardSetting, restoredShardLimits } from "../../fleet/cluster/settings/shard-mode.ts";
import { entriesOf, type SettingChange } from "../../fleet/cluster/settings/shared-settings.ts";
import { isSplitting, mayDouble } from "../../fleet/cluster/split-commands.ts";
import type { KeyedRecord } from "../../keyspaces/eventual/replica.ts";
import type { ArchivedState } from "./archive/archive-reader.ts";
import { findChosenState } from "./archive/chosen-state.ts";
import { hasEndedSince, isSameLocation } from "./archive/predecessor.ts";
import { type RestoringNode, restoreEventual } from "./eventual-restore.ts";
import type { BackupStores, ObjectStore } from "./object-store.ts";
import { Attempt, COMPLETED } from "./restore/attempt.ts";
import { FencedShards, nextLimit } from "./restore/fenced-shards.ts";
import { ShardsChanged, type SplitFor, StateLoad } from "./restore/state-load.ts";

const POLL_MS = 50;

export interface FoundingNode extends RestoringNode {
  readonly splitFor: SplitFor;
}

interface Loaded {
  /** A description of the result, for the log. */
  readonly summary: string;
  /** The records of eventual keyspaces, which are not restored yet. */
  readonly eventual: (readonly KeyedRecord[])[];
}

export class FoundingRestore {
  readonly #node: FoundingNode;
  readonly #store: ObjectStore;
  readonly #attempt: Attempt;
  readonly #choices: BackupStores;
  #limit = 0;
  /** The settings of the state that this attempt has loaded last. */
  #settings: readonly SettingChange[] = [];

  constructor(node: FoundingNode, store: ObjectStore, choices: BackupStores) {
    this.#choices = choices;
    this.#node = node;
    this.#store = store;
    this.#attempt = new Attempt(node);
  }

  /** Resolves when the cluster serves. */
  async run(): Promise<void> {
    while (!(await this.#restore()))
      this.#node.log(
        "info",
        "the previous cluster has stopped during the restore, so its last backup is restored",
      );
  }

  close(): void {
    this.#attempt.isClosed = true;
  }

  /** Loads the chosen state and completes the restore. Returns false instead if the loaded state has become outdated. */
  async #restore(): Promise<boolean> {
    const { log, control, events, clock } = this.#node;
    const state = await findChosenState(this.#store, this.#node.options, () => this.#attempt.pause());
    if (state === null) {
      const { restoreFrom, backupTo } = this.#node.options;
      // Only the first start of a cluster that backs up to this location can expect it to be empty.
      if (!isSameLocation(restoreFrom, backupTo))
        throw new Error(
          "the location holds no backup: correct --restore-from, or remove it and the node's data to start empty",
        );
      await this.#attempt.change(({ restore }) => {
        if (restore.get(PENDING) !== "0") throw new Error("the backup has disappeared during the restore");
        return [...COMPLETED, { kind: "restore", name: PENDING, value: null }];
      });
      log("warn", "the restore location holds no backup; the cluster starts empty");
      if (control.clusterId !== null) events.emit({ type: "cold-start", clusterId: control.clusterId });
      return true;
    }
    const { point, damages, succession } = state;
    const what = `the state of cluster ${point.clusterId} as of ${new Date(point.asOfMs).toISOString()}`;
    for (const damage of damages) log("error", `${damage}; restoring the last complete state before it`);
    log("info", `restoring ${what}`);
    const repair = repairStateOf(control.map?.shared);
    let loaded: Loaded | null = null;
    while (loaded === null) loaded = await this.#load(state);
    if (await this.#isOutdated(state)) return false;
    // Eventual records are restored last, because a second load would not remove them.
    for (const records of loaded.eventual) {
      await this.#attempt.pause();
      await restoreEventual(this.#node, records);
    }
    await this.#attempt.change((settings) => {
      if (settings.restore.get(PENDING) !== String(this.#limit))
        throw new Error("another node has taken the restore over");
      return [
        ...COMPLETED,
        { kind: "restore", name: PENDING, value: null },
        // This attempt has loaded the shards that were recovered before it. A later recovery fails it.
        ...(repairStateOf(settings).epoch === 0
          ? []
          : [repairChange(settings, { ...repair, closed: new Map(), recovered: new Set() })]),
        ...succession,
        restoreSetting(RESTORED_AT, Math.floor(clock.wallMs())),
      ];
    });
    log("info", `restored ${what}: ${loaded.summary}`);
    return true;
  }

  /** Whether the previous cluster has stopped since the state was read. Only a cluster that continues the location checks this. */
  async #isOutdated({ mark }: ArchivedState): Promise<boolean> {
    const { restoreFrom, backupTo } = this.#node.options;
    if (!isSameLocation(restoreFrom, backupTo)) return false;
    return hasEndedSince(this.#store, mark, (ms) => this.#attempt.pause(ms));
  }

  /** Loads `state` into the shards. Resolves with null if they have split meanwhile, so that keys may be missing. */
  async #load(state: ArchivedState): Promise<Loaded | null> {
    const { control, router, splitFor } = this.#node;
    const isUnsettled = (map: ClusterMap): boolean =>
      map.split?.isDoubling === true || (isSplitting(map) && mayDouble(map));
    while (isUnsettled(control.map as ClusterMap)) await this.#attempt.pause(POLL_MS);
    await this.#reserve(state);
    const shards = new FencedShards(this.#attempt, router.shardMap.ids, this.#limit);
    const load = new StateLoad(shards, state, splitFor);
    try {
      await shards.begin(state.point.asOfMs);
      const eventual: Loaded["eventual"] = [];
      const summary = await load.run(async (records) => void eventual.push(records));
      await shards.replaceLibraries(load.libraries);
      await shards.end();
      return control.map?.shardCount === shards.ids.size ? { summary, eventual } : null;
    } catch (error) {
      if (error instanceof ShardsChanged) return null;
      throw error;
    }
  }

  /** Reserves a range of revisions, and sets the backup's users before any key exists. An operator's changes since the founding stay. */
  async #reserve({ point }: ArchivedState): Promise<void> {
    const floor = await this.#attempt.versionFloor(point);
    const isConfig = (entry: SettingChange, name: string): boolean =>
      entry.kind === "config" && entry.name === name;
    // The preset of a backup overrides that of the founder, and may depend on the backup's policy.
    const yields =
      this.#node.options.preset === "store" && point.settings.some((entry) => isConfig(entry, PRESET));
    const omitsPolicy = this.#choices.refusesEviction === true && !yields;
    const restored = point.settings.filter(
      (entry) => !isShardSetting(entry) && !(omitsPolicy && isConfig(entry, POLICY)),
    );
    await this.#attempt.change((settings) => {
      const reserved = settings.restore.get(PENDING);
      if (reserved === undefined) throw new Error("another node has completed the restore");
      this.#limit = nextLimit(Number(reserved), floor);
      const present = new Map(entriesOf(settings).map((entry) => [idOf(entry), entry.value]));
      const wanted = new Set(restored.map(idOf));
      const outdated = this.#settings.filter((entry) => present.get(idOf(entry)) === entry.value);
      for (const entry of outdated) present.delete(idOf(entry));
      return [
        ...outdated.filter((entry) => !wanted.has(idOf(entry))).map((entry) => ({ ...entry, value: null })),
        ...restored.filter((entry) => !present.has(idOf(entry))),
        ...restoredShardLimits({ shared: settings }, point.settings),
        { kind: "restore", name: PENDING, value: String(this.#limit) },
      ];
    });
    this.#settings = restored;
  }
}

function idOf({ kind, name }: SettingChange): string {
  return `${kind} ${name}`;
}
