/** Linearizable reads of one group, from the question to the core until the machine has applied what they have to see. */
import { type LogIndex, logIndex } from "../../foundation/base/ids.ts";
import type { Raft } from "../raft/raft.ts";
import type { Ready } from "../raft/ready.ts";
import type { ReadSink } from "./state-machine.ts";

/**
 * Reads that wait for an index: what was committed when they were asked AND what this leader had appended by then, so
 * that a read sees the writes that reached the leader before it on the same connection, acknowledged or not.
 */
interface WaitingReads {
  readonly index: LogIndex;
  readonly sinks: readonly ReadSink[];
}

export class GroupReads {
  #next: ReadSink[] = [];
  readonly #inFlight = new Map<number, WaitingReads>();
  #granted: WaitingReads[] = [];
  #context = 0;

  /** Some were not handed to the core yet. */
  get areNew(): boolean {
    return this.#next.length > 0;
  }

  /** Some wait for the machine only. */
  get areGranted(): boolean {
    return this.#granted.length > 0;
  }

  get waiting(): number {
    let waiting = this.#next.length;
    for (const reads of this.#inFlight.values()) waiting += reads.sinks.length;
    for (const granted of this.#granted) waiting += granted.sinks.length;
    return waiting;
  }

  add(sink: ReadSink): void {
    this.#next.push(sink);
  }

  /** Grants `sink` as soon as the entry at `index` is applied, whoever leads. */
  addAfter(index: LogIndex, sink: ReadSink): void {
    this.#granted.push({ index, sinks: [sink] });
  }

  /** Hands the new ones to the core, as one question. Answers its number; null: it was not taken. */
  ask(raft: Raft): number | null {
    const context = this.#context + 1;
    const answer = raft.readIndex(context);
    if (answer === "not-ready") return null; // asked again once an entry of this term has been applied
    const sinks = this.#next;
    this.#next = [];
    if (answer === "not-leader") {
      for (const sink of sinks) sink.dropped("not-leader");
      return null;
    }
    this.#context = context;
    this.#inFlight.set(context, { index: raft.lastIndex, sinks });
    return context;
  }

  /** What the core has said to earlier questions. */
  takeAnswers({ reads: grants, readsLost }: Pick<Ready, "reads" | "readsLost">): void {
    for (const grant of grants) {
      const reads = this.#inFlight.get(grant.context);
      if (reads === undefined) continue;
      this.#inFlight.delete(grant.context);
      this.#granted.push({ index: logIndex(Math.max(grant.index, reads.index)), sinks: reads.sinks });
    }
    for (const context of readsLost) {
      const reads = this.#inFlight.get(context);
      this.#inFlight.delete(context);
      for (const sink of reads?.sinks ?? []) sink.dropped("not-leader");
    }
  }

  /** Answers those that have to see no more than `applied`, one at least. False when time was up before all were. */
  serve(applied: LogIndex, isTimeUp: () => boolean): boolean {
    const granted = this.#granted;
    this.#granted = [];
    for (let at = 0; at < granted.length; at++) {
      const reads = granted[at] as WaitingReads;
      if (reads.index > applied) {
        this.#granted.push(reads);
        continue;
      }
      const served = grant(reads.sinks, isTimeUp);
      if (served === reads.sinks.length) continue;
      // Those that wait were asked before any that came meanwhile.
      const rest = { index: reads.index, sinks: reads.sinks.slice(served) };
      this.#granted = [rest, ...granted.slice(at + 1), ...this.#granted];
      return false;
    }
    return true;
  }

  /** Removes the reads that were not handed to the core yet. */
  takeNew(): readonly ReadSink[] {
    return this.#next.splice(0);
  }

  /** Nobody here will answer them any more. */
  takeAll(): readonly ReadSink[] {
    const sinks = [...this.#next];
    for (const asked of this.#inFlight.values()) sinks.push(...asked.sinks);
    for (const granted of this.#granted) sinks.push(...granted.sinks);
    this.#next = [];
    this.#inFlight.clear();
    this.#granted = [];
    return sinks;
  }
}

/** How many of `sinks` had their turn before time was up: all, or the first so many. */
function grant(sinks: readonly ReadSink[], isTimeUp: () => boolean): number {
  for (let at = 0; at < sinks.length; at++) {
    sinks[at]?.granted();
    if (isTimeUp()) return at + 1;
  }
  return sinks.length;
}
