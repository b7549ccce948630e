/**
 * Proves that this node's cluster map, and so its copy of the cluster's users, is recent. A round asks the voters of the system group for
 * a newer map. Every acknowledged change has reached a majority of them, so the map is current once a majority has responded. This needs
 * no leader, and does not wake the group.
 * @see docs/decisions/0082-staleness-bound.md
 */
import type { NodeId } from "../../foundation/base/ids.ts";
import { STALE_MS_MAX } from "../../foundation/base/staleness.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { IDLE, type Tasks } from "../../foundation/scheduler/tasks.ts";
import { noResponse } from "../../network/transport/call.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import { decodeMap } from "./cluster-codec.ts";
import { FETCH_MAP } from "./map-spread.ts";
import type { MapStore } from "./map-store.ts";
import { hasQuorum, type VoterSets } from "./quorum.ts";

/** The interval of rounds. A round that fails has ended before the bound is reached. */
const ROUND_EVERY_MS = STALE_MS_MAX - FETCH_MAP.timeoutMs - 200;
const RETRY_MS = 250;

export interface MapConfirmationDeps {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly tasks: Pick<Tasks, "add" | "wake">;
  readonly calls: Pick<Rpc, "call">;
  readonly store: MapStore;
  /** Returns the voters of the system group, as far as this node knows them. */
  voters(): VoterSets<NodeId>;
}

export class MapConfirmation {
  /** Whether the last round has found no majority. */
  hasFailed = false;
  readonly #deps: MapConfirmationDeps;
  #confirmedAtMs = Number.NEGATIVE_INFINITY;
  #dueAtMs = Number.NEGATIVE_INFINITY;
  #round: Promise<void> | null = null;
  #onLapse: (() => void) | null = null;
  #hasLapsed = false;

  constructor(deps: MapConfirmationDeps) {
    this.#deps = deps;
    deps.tasks.add(() => this.#run());
  }

  /** The map has every change that was acknowledged more than this many milliseconds ago. */
  get ageMs(): number {
    return this.#deps.clock.nowMs() - this.#confirmedAtMs;
  }

  get isCurrent(): boolean {
    return this.ageMs < STALE_MS_MAX;
  }

  /** Keeps the map confirmed, and calls `onLapse` each time that fails for longer than the bound. null ends that. */
  maintain(onLapse: (() => void) | null): void {
    const begins = this.#onLapse === null && onLapse !== null;
    this.#onLapse = onLapse;
    if (!begins) return;
    void this.renew();
    this.#deps.tasks.wake();
  }

  /** Begins a round unless one is running. Resolves when it has ended, with or without a majority. */
  renew(): Promise<void> {
    this.#round ??= this.#ask().finally(() => {
      this.#round = null;
    });
    return this.#round;
  }

  #run(): number {
    if (this.#onLapse === null) return IDLE;
    const hadLapsed = this.#hasLapsed;
    this.#hasLapsed = this.hasFailed && !this.isCurrent;
    if (this.#hasLapsed && !hadLapsed) this.#onLapse();
    const dueInMs = this.#dueAtMs - this.#deps.clock.nowMs();
    if (dueInMs > 0) return dueInMs;
    void this.renew();
    return this.hasFailed ? RETRY_MS : ROUND_EVERY_MS;
  }

  async #ask(): Promise<void> {
    const { clock, tasks } = this.#deps;
    const askedAtMs = clock.nowMs();
    const isConfirmed = await this.#askVoters();
    if (isConfirmed) this.#confirmedAtMs = askedAtMs;
    // A round that has taken far longer than its timeout shows only that this process was paused.
    this.hasFailed = !isConfirmed && clock.nowMs() - askedAtMs < 2 * FETCH_MAP.timeoutMs;
    this.#dueAtMs = askedAtMs + (isConfirmed ? ROUND_EVERY_MS : RETRY_MS);
    if (!isConfirmed) tasks.wake();
  }

  /** Resolves as soon as a majority has responded, or else when every call has ended. */
  #askVoters(): Promise<boolean> {
    const sets = this.#deps.voters();
    const unanswered = new Set([...sets.voters, ...sets.votersOutgoing]);
    const witnesses = new Set<NodeId>();
    return new Promise((resolve, reject) => {
      if (unanswered.size === 0) resolve(false);
      for (const voter of unanswered)
        this.#fetchFrom(voter).then((hasNoNewer) => {
          unanswered.delete(voter);
          if (hasNoNewer) witnesses.add(voter);
          if (hasQuorum(sets, (node) => witnesses.has(node))) resolve(true);
          else if (unanswered.size === 0) resolve(false);
        }, reject);
    });
  }

  /** Takes over the map of `voter` if that is newer. Returns whether this node's map is then at least as new. */
  async #fetchFrom(voter: NodeId): Promise<boolean> {
    const { self, calls, store } = this.#deps;
    if (voter === self) return true;
    const encoded = await calls.call(voter, FETCH_MAP, store.version).catch(noResponse);
    if (encoded == null) return encoded === null;
    const map = decodeMap(encoded);
    return store.offer(map) || map.version <= store.version;
  }
}
