/**
 * A member and a client keep a live map of a key that another member keeps writing. With the fault `isolation`, the first member is cut off
 * from its peers meanwhile, while the client still reaches it. The checker `live-maps` requires that a map which says that it is live has
 * every write that was acknowledged more than {@link STALE_MS_MAX} ago.
 */
import { likelyReplicas } from "../../fleet/cluster/cluster-map.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { STALE_MS_MAX } from "../../foundation/base/staleness.ts";
import { sleep } from "../../foundation/ports/clock.ts";
import type { LiveMap } from "../../library/api/live-map.ts";
import { outcomeOf } from "../faults/checked-workload.ts";
import { CLOCK_DRIFT_MAX } from "../faults/clock-faults.ts";
import { drawLife, type Fault, type FaultTools, isUp } from "../faults/fault.ts";
import type { FleetLife } from "../machine.ts";
import { clientProgram, memberProgram, type Program } from "../program.ts";

const CONNECT_TIMEOUT_MS = 2_000;
const WRITE_EVERY_MS = 400;
const CHECK_EVERY_MS = 100;
/** The node is cut off once the maps have had time to open, and for longer than they may be behind. */
const CUT_AFTER_MS = 1_000;
const CUT_MS = 9_000;
const RUN_MS = 13_000;
/** A map measures its bound by its own clock, which may be slow. */
const BEHIND_MS_MAX = STALE_MS_MAX / (1 - CLOCK_DRIFT_MAX);

export interface LiveMapWorkloadDeps {
  readonly cutsOff: boolean;
  /** Returns whether a forced recovery may have discarded acknowledged writes. */
  hasLostHistory(): boolean;
  onViolation(details: string, program: Program): void;
}

/** The state of one injection. */
interface Run {
  readonly key: string;
  readonly untilMs: number;
  readonly maps: Map<Program, LiveMap<string>>;
  /** The writes that were acknowledged, in ascending order. */
  readonly writes: { readonly value: number; readonly atMs: number }[];
}

export class LiveMapWorkload implements Fault {
  readonly kind = "watches";
  readonly #deps: LiveMapWorkloadDeps;
  #runs = 0;
  #busyUntilMs = 0;

  constructor(deps: LiveMapWorkloadDeps) {
    this.#deps = deps;
  }

  readonly inject = (tools: FaultTools): string | null => {
    const { fleet } = tools;
    if (fleet.nowMs < this.#busyUntilMs) return null;
    const fits = (life: FleetLife): boolean =>
      isUp(life) && !fleet.isStray(life) && life.node.control.isListed;
    const key = `live-${++this.#runs}:flag`;
    // A client without a zone follows a shard on the first of its replicas.
    const isFollowed = ({ node }: FleetLife): boolean =>
      likelyReplicas(node.control.map, node.router.shardOf(key))[0] === node.nodeId;
    const reader = drawLife(tools, (life) => fits(life) && (this.#runs % 3 === 0 || isFollowed(life)));
    const writer = drawLife(tools, (life) => life !== reader && fits(life));
    if (reader === null || writer === null) return null;
    this.#busyUntilMs = fleet.nowMs + RUN_MS;
    const run: Run = {
      key,
      untilMs: this.#busyUntilMs,
      maps: new Map(),
      writes: [],
    };
    void this.#write(tools, run, memberProgram(writer));
    void this.#follow(tools, run, memberProgram(reader));
    void this.#followAsClient(tools, run, reader);
    this.#check(tools, run);
    if (this.#deps.cutsOff) tools.later(CUT_AFTER_MS, () => cutOff(tools, reader));
    return `${reader.name} and a client keep a live map of what ${writer.name} writes`;
  };

  async #write({ fleet }: FaultTools, run: Run, { cache, process }: Program): Promise<void> {
    for (let value = 1; fleet.nowMs < run.untilMs; value++) {
      const outcome = await outcomeOf(cache.put(run.key, `${value}`));
      if (!(outcome instanceof CremaError)) run.writes.push({ value, atMs: fleet.nowMs });
      await sleep(process, WRITE_EVERY_MS);
    }
  }

  async #follow({ fleet }: FaultTools, run: Run, program: Program): Promise<void> {
    const map = await outcomeOf(program.cache.liveMap(run.key, { timeoutMs: RUN_MS }));
    if (map instanceof CremaError) return;
    run.maps.set(program, map);
    await sleep(program.process, Math.max(0, run.untilMs - fleet.nowMs));
    map.close();
  }

  async #followAsClient(tools: FaultTools, run: Run, seed: FleetLife): Promise<void> {
    const program = clientProgram(tools.fleet, [seed.address], seed.host.clocks);
    await outcomeOf(program.source.connect(CONNECT_TIMEOUT_MS));
    // The seed may have restarted as the founder of a second cluster.
    if (program.source.map?.clusterId === seed.node.clusterId) await this.#follow(tools, run, program);
    await program.client.close();
    program.process.halt();
  }

  /** Reads the maps by the fleet's clock, so also while their processes are paused. A key that is missing may have been evicted. */
  #check(tools: FaultTools, run: Run): void {
    const { nowMs } = tools.fleet;
    if (nowMs >= run.untilMs || this.#deps.hasLostHistory()) return;
    tools.later(CHECK_EVERY_MS, () => this.#check(tools, run));
    const due = run.writes.findLast(({ atMs }) => atMs < nowMs - BEHIND_MS_MAX);
    for (const [program, map] of run.maps) {
      const value = map.get(run.key);
      if (due === undefined || value === undefined || Number(value) >= due.value || !map.isLive) continue;
      const age = `${due.value} was acknowledged ${(nowMs - due.atMs).toFixed(0)} ms ago`;
      this.#deps.onViolation(`the map of ${program.name} is live with ${value}, although ${age}`, program);
    }
  }
}

function cutOff({ fleet, later }: FaultTools, lone: FleetLife): void {
  const others = fleet.lives.filter((life) => life !== lone);
  fleet.trace.say(fleet.nowMs, "storm", `${lone.name} is cut off from its peers for ${CUT_MS} ms`);
  for (const { address } of others) fleet.network.partition(lone.address, address);
  later(CUT_MS, () => {
    for (const { address } of others) fleet.network.heal(lone.address, address);
  });
}
