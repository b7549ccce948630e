/**
 * Runs a workload against the public data API. Each injection starts a few concurrent tasks in one program: a member, which suffers the
 * faults of the fleet, or a new client, which is also paused, cut off, disconnected or killed here. A client closes when its tasks are done.
 */
import { CremaError } from "../../foundation/base/errors.ts";
import type { Random } from "../../foundation/base/random.ts";
import type { FaultKind } from "../fault-kind.ts";
import type { FleetLife } from "../machine.ts";
import { type ClientProgram, clientProgram, memberProgram, type Program } from "../program.ts";
import { ENTRY } from "../virtual-process.ts";
import { drawDurationMs, drawLife, type Fault, type FaultTools, isUp } from "./fault.ts";

const CONNECT_TIMEOUT_MS = 5_000;
/** Mean time between two faults of one client. */
const CLIENT_FAULT_EVERY_MS = 2_500;
const OUTAGE_MS = { typical: 700, longest: 6_000 };

/** One step of a task. It must handle `CremaError` itself, and never settles if its program is killed. */
export type ProgramStep = (program: Program) => Promise<void>;

export interface ProgramWorkload {
  /** Draws the next step of a task. */
  draw(random: Random): ProgramStep;
}

export interface ProgramOptions {
  readonly kind: FaultKind;
  /** What the tasks do, for the trace. */
  readonly does: string;
  /** Concurrent tasks per injection. */
  readonly tasksMax: number;
  /** Steps per task. */
  readonly stepsMax: number;
  /** Mean pause before each step. */
  readonly thinkMs: number;
}

export function programsFault(workload: ProgramWorkload, options: ProgramOptions): Fault {
  return {
    kind: options.kind,
    inject(tools) {
      const { fleet, random } = tools;
      const fits = (each: FleetLife): boolean =>
        isUp(each) && !fleet.isStray(each) && each.node.control.isListed;
      const life = drawLife(tools, fits);
      if (life === null) return null;
      const tasks = random.nextBetween(1, options.tasksMax);
      const run = (program: Program): Promise<unknown> =>
        Promise.all(Array.from({ length: tasks }, () => runTask(tools, program, workload, options)));
      if (random.nextBelow(2) === 0) {
        void run(memberProgram(life));
        return `${tasks} tasks on ${life.name} ${options.does}`;
      }
      const client = clientProgram(fleet, [life.address], life.host.clocks);
      void runClient(tools, client, life, run);
      return `${tasks} tasks of client ${client.name} ${options.does}`;
    },
  };
}

/** Resolves after the last step. No step starts after the storm has ended. */
async function runTask(
  tools: FaultTools,
  program: Program,
  workload: ProgramWorkload,
  { stepsMax, thinkMs }: ProgramOptions,
): Promise<void> {
  const { random } = tools;
  for (let left = random.nextBetween(1, stepsMax); left > 0; left--) {
    const step = workload.draw(random);
    await new Promise<void>((resolve, reject) =>
      tools.later(drawDurationMs(random, thinkMs, thinkMs * 8), () =>
        program.process.enter(ENTRY.client, left, () => void step(program).then(resolve, reject)),
      ),
    );
  }
}

async function runClient(
  tools: FaultTools,
  client: ClientProgram,
  seed: FleetLife,
  run: (program: Program) => Promise<unknown>,
): Promise<void> {
  try {
    await client.source.connect(CONNECT_TIMEOUT_MS);
  } catch (error) {
    if (!(error instanceof CremaError)) throw error;
  }
  // The seed may have restarted as the founder of a second cluster.
  if (client.source.map?.clusterId === seed.node.clusterId) {
    disturbLater(tools, client);
    await run(client);
  }
  await client.client.close();
  client.process.halt();
}

function disturbLater(tools: FaultTools, client: ClientProgram): void {
  tools.later(drawDurationMs(tools.random, CLIENT_FAULT_EVERY_MS, CLIENT_FAULT_EVERY_MS * 8), () => {
    if (client.process.halted) return;
    tools.fleet.trace.say(tools.fleet.nowMs, "storm", `client ${client.name} ${disturb(tools, client)}`);
    disturbLater(tools, client);
  });
}

/** Injects one fault and describes it. */
function disturb({ fleet, random }: FaultTools, { process, address }: ClientProgram): string {
  const { clock, network } = fleet;
  const durationMs = drawDurationMs(random, OUTAGE_MS.typical, OUTAGE_MS.longest);
  const members = fleet.lives.map((life) => life.address);
  const choice = random.nextBelow(7);
  if (choice < 2) {
    process.pause();
    clock.setTimer(durationMs, () => process.resume());
    return `pauses for ${durationMs.toFixed(0)} ms`;
  }
  if (choice < 4) {
    for (const member of members) network.partition(address, member);
    clock.setTimer(durationMs, () => {
      for (const member of members) network.heal(address, member);
    });
    return `is cut off for ${durationMs.toFixed(0)} ms`;
  }
  if (choice < 6) {
    for (const member of members) network.breakStreams(address, member, "reset");
    return "loses its connections";
  }
  network.crash(address, random.nextBelow(2) === 0 ? "killed" : "power-lost");
  process.halt();
  return "is killed";
}
