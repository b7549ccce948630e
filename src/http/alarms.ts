/**
 * The alarms of docs/guides/monitoring.md that one node can tell from its own figures. The others are read off the status of the cluster.
 */
import { STEP_MS } from "./history-steps.ts";

/** How much a counter gained in a step. */
type Gained = (counter: string) => number;
type Gauges = Readonly<Record<string, number>>;

interface AlarmRule {
  /** How much worse a step was than it may be; below 0: better. */
  readonly excess: (gained: Gained, gauges: Gauges) => number;
  /** Steps that are added up. */
  readonly minutes: number;
  /** It is raised when their sum is higher. */
  readonly moreThan: number;
}

/** As the alerts for Prometheus have them, near enough. */
export const ALARM_RULES: Readonly<Record<string, AlarmRule>> = Object.freeze({
  CremaNodeNotReady: { excess: (_, { ready = 1 }) => 1 - ready, minutes: 1, moreThan: 5 },
  CremaWritesRefused: grows("capacity_writes_refused_total", 1),
  CremaRequestsFail: {
    excess: (gained) =>
      gained("request_failures_total") - (gained("reads_total") + gained("writes_total")) / 100,
    minutes: 5,
    moreThan: 10,
  },
  CremaBusy: grows("requests_busy_total", 5, 300),
  CremaProcessPauses: grows("swim_pauses_total", 15, 3),
  CremaSlowTurns: grows("long_turns_total", 5, 300),
  CremaPortBlocked: {
    excess: (_, { members_without_udp = 0, members_without_tcp = 0 }) =>
      Math.min(1, members_without_udp + members_without_tcp),
    minutes: 2,
    moreThan: 11,
  },
  CremaHandshakesRefused: grows("link_handshakes_refused_total", 10, 5),
  CremaPeerSlow: grows("link_frames_dropped_total", 5),
  CremaCheckpointsFail: grows("checkpoints_failed_total", 30),
  CremaSnapshotsFail: grows("snapshots_failed_total", 15, 3),
  CremaClientsRefused: grows("resp_connections_rejected_total", 10),
});

const STEPS_A_MINUTE = 60_000 / STEP_MS;

export class Alarms {
  /** The latest steps of each rule, the oldest first. */
  readonly #steps = new Map<string, number[]>(Object.keys(ALARM_RULES).map((alarm) => [alarm, []]));

  /** Their names. */
  get raised(): readonly string[] {
    return Object.entries(ALARM_RULES).flatMap(([alarm, { moreThan }]) => {
      const sum = (this.#steps.get(alarm) ?? []).reduce((total, excess) => total + excess, 0);
      return sum > moreThan ? [alarm] : [];
    });
  }

  step(gained: Gained, gauges: Gauges): void {
    for (const [alarm, { excess, minutes }] of Object.entries(ALARM_RULES)) {
      const steps = this.#steps.get(alarm) ?? [];
      steps.push(excess(gained, gauges));
      if (steps.length > minutes * STEPS_A_MINUTE) steps.shift();
    }
  }
}

function grows(counter: string, minutes: number, moreThan = 0): AlarmRule {
  return { excess: (gained) => gained(counter), minutes, moreThan };
}
