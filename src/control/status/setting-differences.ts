/** Compares the settings of all members. Differences can be intended, as between large and small machines, so they are only reported. */

import { type ShardMode, shardModeOf } from "../../fleet/cluster/settings/shard-mode.ts";
import type { Member } from "../../fleet/member/member.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { NodeOptions } from "../../foundation/config/options.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import { defineQuery, noResponse } from "../../network/transport/call.ts";
import type { SettingDifference } from "../../servers/admin/status.ts";
import { textFromBinary } from "../../storage/shard-codec/binary-text.ts";

const PAIRS = wire.list(wire.tuple(wire.string, wire.string));
const SETTINGS = defineQuery("node.settings", {
  response: wire.row({ values: PAIRS, localUsers: wire.nullable(PAIRS) }),
});

/** Stands for the digest of a local user that a cluster user hides. */
export const HIDDEN_USER = "";

type Pairs = readonly (readonly [name: string, value: string])[];

/** The settings that are in effect on one member. */
export interface OwnSettings {
  /** The settings by name. A member omits what does not apply to it, such as parameters of a closed port. */
  readonly values: Pairs;
  /** A digest of the rules of each user that the member defines itself, or null if it has no port that checks users. */
  readonly localUsers: Pairs | null;
}

export class SettingDifferences {
  readonly #node: Member;
  /** Returns the settings of the process. The code that runs the node sets this callback. */
  ofProcess: () => OwnSettings = () => ({ values: [], localUsers: null });

  constructor(node: Member) {
    this.#node = node;
    node.calls.handle(SETTINGS, () => this.#own());
  }

  /** Returns the settings of this node, and of all members that are alive and respond in time. */
  async gather(): Promise<ReadonlyMap<NodeId, OwnSettings>> {
    const { nodeId: self, control, gossip } = this.#node;
    const members = (control.map?.members ?? []).map(({ nodeId }) => nodeId);
    const reports = await Promise.all(
      members.map((node) => {
        if (node === self) return this.#own();
        return gossip.member(node)?.state === "alive" ? this.#ask(node) : null;
      }),
    );
    return new Map(members.flatMap((node, at) => (reports[at] == null ? [] : [[node, reports[at]]])));
  }

  #own(): OwnSettings {
    const { values, localUsers } = this.ofProcess();
    const { control, options } = this.#node;
    const version = String(control.map?.shared?.version ?? 0);
    return {
      values: [
        ...optionValues(options, shardModeOf(control.map)),
        ["cluster settings version", version],
        ...values,
      ],
      localUsers,
    };
  }

  async #ask(node: NodeId): Promise<OwnSettings | null> {
    return (await this.#node.calls.call(node, SETTINGS, null).catch(noResponse)) ?? null;
  }
}

/** Returns the settings in which `reports` differ. Users show only which members agree, because their digests cover passwords. */
export function differencesIn(reports: ReadonlyMap<NodeId, OwnSettings>): readonly SettingDifference[] {
  const byName = new Map<string, Map<string, NodeId[]>>();
  const add = (name: string, value: string, node: NodeId): void => {
    const byValue = byName.get(name) ?? new Map<string, NodeId[]>();
    const nodes = byValue.get(value) ?? [];
    nodes.push(node);
    byName.set(name, byValue.set(value, nodes));
  };
  const userNames = new Set(
    [...reports.values()]
      .flatMap(({ localUsers }) => localUsers ?? [])
      .flatMap(([name, digest]) => (digest === HIDDEN_USER ? [] : name)),
  );
  const variants = new Map([...userNames].map((name) => [name, new Map<string, string>()]));
  for (const [node, { values, localUsers }] of reports) {
    for (const [name, value] of values) add(name, value, node);
    if (localUsers === null) continue;
    const digests = new Map(localUsers);
    for (const [name, labels] of variants) {
      const digest = digests.get(name);
      if (digest !== undefined && !labels.has(digest)) labels.set(digest, `definition ${labels.size + 1}`);
      add(`user ${textFromBinary(name)}`, labels.get(digest ?? "") ?? "absent", node);
    }
  }
  return [...byName]
    .filter(([, byValue]) => byValue.size > 1)
    .map(([name, byValue]) => ({
      name,
      values: [...byValue]
        .map(([value, nodes]) => ({ value, nodes }))
        .sort((left, right) => right.nodes.length - left.nodes.length),
    }));
}

/** Returns the options that are fixed while a node runs, and that make a cluster behave differently depending on the node. */
function optionValues(options: NodeOptions, shardMode: ShardMode | undefined): Pairs {
  return [
    ...(options.weight === 0
      ? []
      : [["--fsync", options.dataDir === null ? "no disk" : options.fsync.replace(/:.*/, "")] as const]),
    ["--gossip", options.gossip],
    ["--rebalance-moves", String(options.rebalanceMovesMax)],
    ...(options.shards === "auto" && shardMode === "auto"
      ? ([
          ["--shards-min", String(options.shardsMin)],
          ["--shards-max", String(options.shardsMax)],
          ["--split-after", `${options.splitAfterMs} ms`],
          ["--merge-after", `${options.mergeAfterMs} ms`],
          ["--split-size", `${options.splitSizeBytes} bytes`],
        ] as const)
      : []),
  ];
}
