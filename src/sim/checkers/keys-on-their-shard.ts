/** Every key of a replica belongs to its shard under the placement rules and splits that the replica has applied. */

import type { RaftGroup } from "../../consensus/host/raft-group.ts";
import { guardedKeyOf } from "../../foundation/base/computed-keys.ts";
import { shardOfGroup } from "../../foundation/base/ids.ts";
import { ShardMachine } from "../../requests/replica/shard-machine.ts";
import { UNTOLD } from "../../storage/shard/change.ts";
import type { Life } from "../life.ts";
import { contentsOf } from "../shard-contents.ts";
import type { Checker, CheckerContext } from "./checker.ts";
import { PerReplica } from "./per-replica.ts";

export class KeysOnTheirShard implements Checker {
  readonly name = "keys-on-their-shard";
  readonly #context: CheckerContext;
  readonly #checked = new PerReplica<{ readonly layout: string; readonly revision: number }>();

  constructor(context: CheckerContext) {
    this.#context = context;
  }

  opened(life: Life, group: RaftGroup<unknown>): void {
    this.#checked.delete(life, group.id);
    this.applied(life, group);
  }

  applied(life: Life, { id, machine }: RaftGroup<unknown>): void {
    if (!(machine instanceof ShardMachine) || machine.cache.fence === null) return;
    const { cache } = machine;
    const { map, placement } = machine.cache.fence;
    const before = this.#checked.get(life, id);
    const layout = `${placement.shardCount} ${placement.rules}`;
    this.#checked.set(life, id, { layout, revision: cache.revision });
    const changes = before?.layout === layout ? cache.changesSince(before.revision) : "compacted";
    const keys =
      changes === "compacted"
        ? [...contentsOf(cache)].flatMap(([key, content]) => (content === "library" ? [] : key))
        : changes.flatMap(({ type, key, event }) =>
            type === "put" || (type === "update" && event !== UNTOLD) ? key : [],
          );
    const key = keys.find((each) => map.shardOf(guardedKeyOf(each) ?? each) !== shardOfGroup(id));
    if (key !== undefined)
      this.#context.report("a shard stores only its own keys", { key, ...placement }, [life]);
  }

  ended(life: Life): void {
    this.#checked.dropLife(life);
  }
}
