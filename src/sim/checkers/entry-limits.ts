/**
 * An entry of commands that compute their values does not grow its shard beyond the limit that it carries.
 * @see docs/decisions/0040-work-of-a-request.md
 */

import type { RaftGroup } from "../../consensus/host/raft-group.ts";
import type { Entry } from "../../consensus/raft/entry.ts";
import { SHARD_COMMANDS } from "../../execution/commands/command-table.ts";
import { ShardMachine } from "../../requests/replica/shard-machine.ts";
import { isSingle } from "../../storage/shard/log-op.ts";
import { amplifies } from "../../storage/shard/metering/amplifiers.ts";
import { decodeBatch } from "../../storage/shard-codec/log-op-codec.ts";
import type { Life } from "../life.ts";
import type { Checker, CheckerContext } from "./checker.ts";
import { PerReplica } from "./per-replica.ts";

/** Smaller growth is not checked: it includes what the meter does not count, such as an expiry. */
const GROWTH_BYTES_MIN = 512;

export class EntryLimitsKept implements Checker {
  readonly name = "entry-limits";
  readonly #context: CheckerContext;
  /** The size of each replica after the entry that it applied last. */
  readonly #sizes = new PerReplica<{ readonly index: number; readonly bytes: number }>();

  constructor(context: CheckerContext) {
    this.#context = context;
  }

  applied(life: Life, { id, machine }: RaftGroup<unknown>, entry: Entry): void {
    if (!(machine instanceof ShardMachine)) return;
    const before = this.#sizes.get(life, id);
    const { accountedBytes: bytes } = machine.cache;
    this.#sizes.set(life, id, { index: entry.index, bytes });
    if (entry.kind !== "data" || before?.index !== entry.index - 1 || bytes - before.bytes < GROWTH_BYTES_MIN)
      return;
    const { commands, rules } = decodeBatch(entry.data);
    if (machine.cache.accountedBytesAt(rules.version) <= rules.bytesMax) return;
    if (!commands.every(({ command }) => isSingle(command) && amplifies(command, SHARD_COMMANDS))) return;
    const found = { group: id, index: entry.index, before: before.bytes, bytes, bytesMax: rules.bytesMax };
    this.#context.report("computed values stay within the limit of their entry", found, [life]);
  }

  ended(life: Life): void {
    this.#sizes.dropLife(life);
  }
}
