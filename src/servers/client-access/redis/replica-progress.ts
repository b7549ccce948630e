/** Asks the leaders of the shards how much of their logs the other replicas have, for `WAIT`. */
import { askMembers } from "../../../fleet/member/ask-members.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { type ShardId, SYSTEM_GROUP, shardOfGroup } from "../../../foundation/base/ids.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import { defineQuery } from "../../../network/transport/call.ts";
import type { ShardProgress } from "../../admin/admin-api.ts";

const PROGRESS = defineQuery("node.replica-progress", {
  response: wire.list(
    wire.row({
      shard: wire.shardId,
      term: wire.natural,
      lastIndex: wire.natural,
      matches: wire.list(wire.natural),
    }),
  ),
  timeoutMs: 500,
});

export class ReplicaProgress {
  readonly #node: Member;
  readonly #floorOf: (shard: ShardId) => number;

  /** `floorOf` returns the newest log index that was acknowledged to this node. */
  constructor(node: Member, floorOf: (shard: ShardId) => number) {
    this.#node = node;
    this.#floorOf = floorOf;
    node.calls.handle(PROGRESS, () => this.#ofLedShards());
  }

  /** @see AdminApi.replicaProgress */
  async gather(): Promise<readonly (ShardProgress | null)[]> {
    const responses = await askMembers(this.#node, PROGRESS, null);
    const reports = [...responses.flatMap(([, each]) => each), ...this.#ofLedShards()];
    const newest = new Map(
      reports.sort((left, right) => left.term - right.term).map((each) => [each.shard as number, each]),
    );
    return Array.from({ length: this.#node.control.map?.shardCount ?? 1 }, (_, shard) => {
      const report = newest.get(shard);
      // A leader that was replaced without knowing it lacks what its successor has acknowledged.
      return report !== undefined && report.lastIndex >= this.#floorOf(report.shard) ? report : null;
    });
  }

  #ofLedShards(): wire.ValueOf<typeof PROGRESS.response> {
    const led = [...this.#node.groups.groups()].filter(({ id, isLeader }) => isLeader && id !== SYSTEM_GROUP);
    return led.map(({ id, raft }) => {
      const { term, lastIndex, progress } = raft.status();
      return {
        shard: shardOfGroup(id),
        term,
        lastIndex,
        matches: [...progress.values()].map(({ match }) => match),
      };
    });
  }
}
