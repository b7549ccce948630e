/**
 * An entry is applied whole or not at all, and only an entry that fails halts a replica: no kill or power loss does. The write of the
 * failing script is never in a machine, whether that kept applying, was rebuilt, or came from a checkpoint or another replica.
 * @see ../failing-script.ts
 */
import type { Halt } from "../../consensus/host/quarantine/entry-guard.ts";
import type { RaftGroup } from "../../consensus/host/raft-group.ts";
import { commandsIn } from "../../requests/replica/quarantine/failed-entry.ts";
import { ShardMachine } from "../../requests/replica/shard-machine.ts";
import { FAILING_KEY, HALF_WRITTEN, isFailing } from "../failing-script.ts";
import type { Life } from "../life.ts";
import type { Checker, CheckerContext } from "./checker.ts";

export class WholeEntries implements Checker {
  readonly name = "whole-entries";
  readonly #context: CheckerContext;
  /** Whether any replica has halted. Until then, the failing script has not run anywhere. */
  #hasHalted = false;

  constructor(context: CheckerContext) {
    this.#context = context;
  }

  halted(life: Life, group: RaftGroup<unknown>, { kind, entry, reason }: Halt): void {
    // The checker `no-false-alarm` judges these halts.
    if (kind === "differs") return;
    this.#hasHalted = true;
    this.#check(life, group);
    if (commandsIn(entry.data).some(({ command }) => isFailing(command))) return;
    const found = { group: group.id, index: entry.index, reason };
    this.#context.report("only an entry that fails halts a replica", found, [life]);
  }

  opened(life: Life, group: RaftGroup<unknown>): void {
    this.#check(life, group);
  }

  applied(life: Life, group: RaftGroup<unknown>): void {
    this.#check(life, group);
  }

  installed(life: Life, group: RaftGroup<unknown>): void {
    this.#check(life, group);
  }

  rebuilt(life: Life, group: RaftGroup<unknown>): void {
    this.#check(life, group);
  }

  #check(life: Life, { id, machine, raft }: RaftGroup<unknown>): void {
    if (!this.#hasHalted || !(machine instanceof ShardMachine)) return;
    if (machine.cache.query({ type: "get", key: FAILING_KEY }, null) !== HALF_WRITTEN) return;
    this.#context.report("no machine holds a half-applied entry", { group: id, applied: raft.applied }, [
      life,
    ]);
  }
}
