/** `MONITOR` across members. The node of a monitoring client polls the others, which keep their lines for it between two polls. */
import type { NodeId } from "../../../foundation/base/ids.ts";
import { type Clock, sleep } from "../../../foundation/ports/clock.ts";
import type { MonitorLines } from "../../admin/member-clients-api.ts";
import type { Client } from "../client.ts";
import type { Monitors, Watcher } from "../monitors.ts";

const POLL_MS = 20;
/** A member stops keeping lines for a client that has not polled for this long. */
const KEPT_MS = 5_000;
/** Lines beyond this size between two polls are dropped, which ends the client's connection. */
const KEPT_BYTES_MAX = 4 * 1024 * 1024;

/** The lines of this process for one client of another member. */
class KeptLines implements Watcher {
  polledAtMs = 0;
  /** Lines are numbered from 1. */
  #count = 0;
  #lines: string[] = [];
  #bytes = 0;

  listening(): { readonly line: KeptLines } {
    return { line: this };
  }

  push(line: string): void {
    this.#count++;
    this.#bytes += line.length;
    if (this.#bytes <= KEPT_BYTES_MAX) this.#lines.push(line);
    else this.#lines = [];
  }

  take(): MonitorLines {
    const lines = this.#lines;
    this.#lines = [];
    this.#bytes = 0;
    return { from: this.#count - lines.length + 1, lines };
  }
}

/** The monitoring clients of other members, by their ids. */
export class RemoteMonitors {
  readonly #clock: Clock;
  readonly #monitors: Monitors;
  readonly #kept = new Map<number, KeptLines>();

  constructor({ clock, monitors }: { readonly clock: Clock; readonly monitors: Monitors }) {
    this.#clock = clock;
    this.#monitors = monitors;
  }

  /** Returns the lines since the last call for the client `id`. The first call returns none, and `from` is 0. */
  take(id: number): MonitorLines {
    const known = this.#kept.get(id);
    const kept = known ?? new KeptLines();
    kept.polledAtMs = this.#clock.nowMs();
    if (known !== undefined) return known.take();
    this.#kept.set(id, kept);
    this.#monitors.add(kept);
    return { from: 0, lines: [] };
  }

  /** Forgets the clients that no longer poll. */
  sweep(): void {
    for (const [id, kept] of this.#kept) {
      if (this.#clock.nowMs() - kept.polledAtMs < KEPT_MS) continue;
      this.#kept.delete(id);
      this.#monitors.delete(kept);
    }
  }
}

/** Polls the other members for as long as `client` monitors, and closes it at a gap. `first` has their first responses. */
export async function followMembers(
  client: Client,
  first: readonly (readonly [NodeId, MonitorLines | null])[],
): Promise<void> {
  const { admin, clock, monitors } = client.services;
  const nextLines = new Map(first.map(([node, kept]) => [node, nextLineAfter(kept)]));
  while (monitors.has(client)) {
    const responses = await admin.clients.monitor(client.user.name, client.id);
    if (!monitors.has(client)) return;
    let hasGap = false;
    for (const [node, kept] of responses) {
      const next = nextLines.get(node);
      hasGap ||= kept === null || (next !== undefined && kept.from !== next);
      nextLines.set(node, nextLineAfter(kept));
    }
    // Each line begins with its time.
    const lines = responses
      .flatMap(([, kept]) => kept?.lines ?? [])
      .sort((left, right) => Number.parseFloat(left) - Number.parseFloat(right));
    for (const line of lines) client.listening().line.push(line);
    if (hasGap) {
      client.connection.closeAfterReplies();
      return;
    }
    await sleep(clock, POLL_MS);
  }
}

function nextLineAfter(kept: MonitorLines | null): number {
  return Math.max(1, (kept?.from ?? 0) + (kept?.lines.length ?? 0));
}
