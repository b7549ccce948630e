/**
 * The last hour of any machine, or of all together. Each keeps its own; of the others only what is new is asked, and only when somebody looks.
 */
import { CremaError } from "../../foundation/base/errors.ts";
import { isHex64, type NodeId, nodeId } from "../../foundation/base/ids.ts";
import type { AdminApi } from "../admin/admin-api.ts";
import type { History } from "./history.ts";
import type { CommandCost, HistoryAnswer, MachineLoad } from "./history-answer.ts";
import { READINGS, rounded, STEP_MS, type Step, Steps } from "./history-steps.ts";
import { HttpFailure } from "./http-failure.ts";
import { stepsIn, type ToldHistory, toldHistory } from "./told-history.ts";

/** Machines that are asked at a time. */
const AT_ONCE = 16;
/** Of machines whose last step is older than that of others, the fleet waits for so many steps. */
const LATE_STEPS_MAX = 2;
const COMMANDS_SHOWN_MAX = 10;
const SLOW_SHOWN_MAX = 20;

/** What the latest answer of a machine said. */
interface Heard {
  readonly told: ToldHistory;
  /** The end of its last step. */
  readonly slot: number;
  readonly step: Step;
}

export class FleetHistory {
  readonly #admin: AdminApi;
  readonly #own: History;
  readonly #sums = new Steps();
  readonly #heard = new Map<NodeId, Heard>();
  #gathering: Promise<HistoryAnswer> | null = null;

  constructor(admin: AdminApi, own: History) {
    this.#admin = admin;
    this.#own = own;
  }

  close(): void {
    this.#own.close();
  }

  /** Answers another node. `question`: the end of the last step that it knows. */
  tell(question: unknown): ToldHistory {
    return this.#own.tell(typeof question === "number" ? question : 0);
  }

  /** `of`: a node id, or `all`; undefined: this node. Rejects with `HttpFailure` if the node does not tell. */
  async answer(of: string | undefined): Promise<HistoryAnswer> {
    if (of === "all") return await this.#fleet();
    const asked = of === undefined ? this.#admin.nodeId : isHex64(of) ? nodeId(of) : null;
    const told = asked === null ? null : await this.#ask(asked, 0);
    if (asked === null || told === null)
      throw new HttpFailure(404, "NOT_FOUND", `node ${of} is unreachable or keeps no metrics history`);
    const steps = new Steps();
    for (const [slot, step] of stepsIn(told)) steps.add(slot, step);
    const step = steps.after(steps.last - 1)[0]?.[1] ?? [];
    return answerOf(asked, steps, steps.last, new Map([[asked, { told, slot: steps.last, step }]]), []);
  }

  /** Many may look at once. */
  #fleet(): Promise<HistoryAnswer> {
    this.#gathering ??= this.#gather().finally(() => {
      this.#gathering = null;
    });
    return this.#gathering;
  }

  async #gather(): Promise<HistoryAnswer> {
    const living = this.#admin.members().flatMap(({ nodeId, state }) => (state === "alive" ? [nodeId] : []));
    const asked = [...new Set([this.#admin.nodeId, ...living])];
    for (const known of this.#heard.keys()) if (!asked.includes(known)) this.#heard.delete(known);
    const silent: NodeId[] = [];
    const waiting = [...asked];
    const askOn = async (): Promise<void> => {
      for (let next = waiting.shift(); next !== undefined; next = waiting.shift())
        if (!(await this.#hear(next))) silent.push(next);
    };
    await Promise.all(Array.from({ length: AT_ONCE }, askOn));
    // One that has no step yet is not waited for.
    const ends = [...this.#heard].flatMap(([node, { slot }]) =>
      slot === 0 || silent.includes(node) ? [] : [slot],
    );
    const until = Math.max(this.#sums.last - LATE_STEPS_MAX, Math.min(this.#sums.last, ...ends));
    return answerOf(null, this.#sums, until, this.#heard, silent);
  }

  /** Whether it told something. */
  async #hear(node: NodeId): Promise<boolean> {
    const before = this.#heard.get(node);
    const told = await this.#ask(node, before?.slot ?? 0);
    if (told === null) return false;
    let [slot, last] = [before?.slot ?? 0, before?.step ?? []];
    for (const [end, step] of stepsIn(told)) {
      this.#sums.add(end, step);
      if (end > slot) [slot, last] = [end, step];
    }
    this.#heard.set(node, { told: { ...told, steps: [] }, slot, step: last });
    return true;
  }

  async #ask(node: NodeId, after: number): Promise<ToldHistory | null> {
    try {
      return toldHistory(
        node === this.#admin.nodeId ? this.tell(after) : await this.#admin.metricsOf(node, after),
      );
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      return null;
    }
  }
}

function answerOf(
  node: NodeId | null,
  steps: Steps,
  until: number,
  heard: ReadonlyMap<NodeId, Heard>,
  silent: readonly NodeId[],
): HistoryAnswer {
  const all = [...heard];
  const alarms = new Map<string, NodeId[]>();
  for (const [nodeId, { told }] of all)
    for (const alarm of told.alarms) alarms.set(alarm, [...(alarms.get(alarm) ?? []), nodeId]);
  return {
    nodeId: node,
    stepMs: STEP_MS,
    untilMs: until * STEP_MS,
    series: steps.series(until),
    commands: commandCosts(all.map(([, { told }]) => told)),
    slow: all
      .flatMap(([nodeId, { told }]) => told.slow.map((each) => ({ ...each, nodeId })))
      .sort((a, b) => b.tookMs - a.tookMs)
      .slice(0, SLOW_SHOWN_MAX),
    machines: all
      .filter(([, { step }]) => step.length > 0)
      .map(([nodeId, { step }]) => loadOf(nodeId, step))
      .sort((a, b) => b.requests - a.requests),
    alarms: [...alarms].map(([alarm, nodeIds]) => ({ alarm, nodeIds })),
    silent,
  };
}

function loadOf(nodeId: NodeId, step: Step): MachineLoad {
  return {
    nodeId,
    requests: rounded((READINGS.reads(step) ?? 0) + (READINGS.writes(step) ?? 0)),
    latencyP99Ms: READINGS.latencyP99Ms(step),
    processBytes: READINGS.processBytes(step) ?? 0,
    usedShare: READINGS.usedShare(step) ?? 0,
    hitRatio: READINGS.hitRatio(step),
  };
}

function commandCosts(told: readonly ToldHistory[]): readonly CommandCost[] {
  const sums = new Map<string, { calls: number; totalMs: number }>();
  for (const [name, calls, totalMs] of told.flatMap(({ commands }) => commands)) {
    const before = sums.get(name) ?? { calls: 0, totalMs: 0 };
    sums.set(name, { calls: before.calls + calls, totalMs: before.totalMs + totalMs });
  }
  return [...sums]
    .map(([command, { calls, totalMs }]) => ({ command, calls, meanMs: rounded(totalMs / calls) }))
    .sort((a, b) => b.meanMs - a.meanMs)
    .slice(0, COMMANDS_SHOWN_MAX);
}
