/**
 * What a node has logged and reported lately, kept for whoever looks for a cause afterwards. It has neither keys nor values, because the log
 * and the events have none.
 */
import type { LogLevel, NodeEvent } from "../../fleet/member/node-events.ts";

/** Lines of each level, and events of each type: what comes often does not push out what is rare. */
const KEPT_MAX = 200;
/** A stack trace fits. */
const LINE_CHARACTERS_MAX = 4_000;

interface Timed {
  /** ISO 8601. */
  readonly time: string;
}

export interface LogLine {
  readonly level: LogLevel;
  readonly message: string;
}

export class RecentPast {
  readonly #lines = new Latest<LogLine>();
  readonly #events = new Latest<NodeEvent>();

  /** Lines for debugging are not kept. */
  line(level: LogLevel, message: string): void {
    if (level !== "debug") this.#lines.add(level, { level, message: message.slice(0, LINE_CHARACTERS_MAX) });
  }

  event(event: NodeEvent): void {
    this.#events.add(event.type, event);
  }

  /** The oldest first. */
  get lines(): readonly (Timed & LogLine)[] {
    return this.#lines.all();
  }

  /** The oldest first. */
  get events(): readonly (Timed & NodeEvent)[] {
    return this.#events.all();
  }
}

interface Kept<What> {
  /** Counts all kinds, so that their order is known. */
  readonly number: number;
  readonly atMs: number;
  readonly what: What;
}

/** The latest things of each kind, with when they came. */
class Latest<What extends object> {
  readonly #ofKind = new Map<string, Kept<What>[]>();
  #count = 0;

  add(kind: string, what: What): void {
    let kept = this.#ofKind.get(kind);
    if (kept === undefined) {
      kept = [];
      this.#ofKind.set(kind, kept);
    }
    kept.push({ number: this.#count++, atMs: Date.now(), what });
    if (kept.length > KEPT_MAX) kept.shift();
  }

  all(): readonly (Timed & What)[] {
    return [...this.#ofKind.values()]
      .flat()
      .sort((left, right) => left.number - right.number)
      .map(({ atMs, what }) => ({ time: new Date(atMs).toISOString(), ...what }));
  }
}
