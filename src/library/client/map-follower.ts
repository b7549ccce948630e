/**
 * The cluster map as a client knows it. It is fetched from any of the nodes that the program named, and from then on every few seconds from a
 * member that the client speaks to anyway, or at once when something does not fit. Who was named is asked again when no member answers: all of
 * them may have been replaced meanwhile. If a node of another cluster answers instead, the follower looks for a successor of its cluster.
 */

import { decodeMap } from "../../fleet/cluster/cluster-codec.ts";
import type { ClusterMap } from "../../fleet/cluster/cluster-map.ts";
import { holdersIn, isWithoutData } from "../../fleet/cluster/holders.ts";
import { FETCH_MAP } from "../../fleet/cluster/map-spread.ts";
import { descendsFrom, isLater, timelineOf } from "../../fleet/cluster/recovery/timeline.ts";
import { SeedPoller } from "../../fleet/cluster/seeds/seed-poller.ts";
import type { AbortSignalLike } from "../../foundation/base/abort-signal.ts";
import { type Address, formatAddress } from "../../foundation/base/address.ts";
import { isBytes } from "../../foundation/base/arguments.ts";
import { CLUSTER_VERSION_MIN, firstRelease } from "../../foundation/base/cluster-version.ts";
import { CremaError, type CremaErrorCode } from "../../foundation/base/errors.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Random } from "../../foundation/base/random.ts";
import { DEFAULT_CLUSTER_PORT } from "../../foundation/config/options.ts";
import type { SeedProvider } from "../../foundation/config/seed-provider.ts";
import { type Clock, sleep, type Timer } from "../../foundation/ports/clock.ts";
import type { Identity } from "../../network/transport/format/handshake-codec.ts";
import type { PeerLinks } from "../../network/transport/peer-links.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import { findSuccessor, PROBED_MEMBERS_MAX } from "./successor.ts";

/** How often a member is asked whether there is a newer map. */
const REFRESH_MS = 5_000;
/** Least time between two fetches, however much seems wrong. */
const PAUSE_MS = 250;
/** How often `begin` looks whether a provider has listed an address. */
const FIRST_LIST_MS = 20;
const CALL_TIMEOUT_MS = 2_000;
const NOT_JOINED = "it has not joined a cluster yet";
/** Addresses that the report of an outage names. */
const NAMED_MAX = 5;
/** What trying again cannot mend. */
const FINAL: ReadonlySet<CremaErrorCode> = new Set([
  "CREMA_PROTOCOL",
  "CREMA_SECRET_MISMATCH",
  "CREMA_NOT_AUTHENTICATED",
  "CREMA_CERTIFICATE_INVALID",
]);

export interface MapFollowerParts {
  readonly clock: Clock;
  readonly random: Random;
  readonly links: PeerLinks;
  readonly calls: Rpc;
  /** Whom the program named. */
  readonly nodes: readonly Address[];
  /** Polled only while no member answers: a fleet has many more clients than nodes. */
  readonly providers: readonly SeedProvider[];
  /** A newer map has come. */
  readonly onMap: (map: ClusterMap, previous: ClusterMap | null) => void;
  /** The member `node` has answered at `address`, which the program named. */
  readonly onAnswered?: (node: NodeId, address: Address) => void;
  /** The cluster of `previous` is gone, and that of `map` has taken its place. */
  readonly onSuccessor: (map: ClusterMap, previous: ClusterMap) => void;
  /** A member with data has responded (null), or none does, for the reason `error`. It repeats. */
  readonly onReachability: (error: CremaError | null) => void;
}

export class MapFollower {
  readonly #parts: MapFollowerParts;
  readonly #poller: SeedPoller;
  #map: ClusterMap | null = null;
  #timer: Timer | null = null;
  #askedAtMs = Number.NEGATIVE_INFINITY;
  #isAsking = false;
  /** Fetches in a row that failed. */
  #failures = 0;
  /** When the first of those fetches began. */
  #failingSinceMs = 0;
  /** A node of another cluster was met since the own cluster last answered. */
  #hasMetForeign = false;
  #isProbing = false;
  #respondedAtMs = Number.NEGATIVE_INFINITY;
  #closed = false;

  constructor(parts: MapFollowerParts) {
    this.#parts = parts;
    // Failures of providers are reported by `begin`.
    const ignore = (): void => {};
    this.#poller = new SeedPoller({ ...parts, port: DEFAULT_CLUSTER_PORT, onChange: ignore, log: ignore });
  }

  get map(): ClusterMap | null {
    return this.#map;
  }

  /**
   * Asks the named nodes, one after the other, until one has a map. Rejects with CREMA_UNREACHABLE when none has within `timeoutMs`, and at once
   * with an error that a retry cannot mend.
   */
  async begin(timeoutMs: number, signal?: AbortSignalLike): Promise<void> {
    const { clock } = this.#parts;
    const untilMs = clock.nowMs() + timeoutMs;
    const reasons = new Map<string, string>();
    const timeLeftMs = (): number => {
      if (signal?.aborted === true || this.#closed)
        throw new CremaError("CREMA_ABORTED", "connecting was aborted", { cause: signal?.reason });
      if (clock.nowMs() >= untilMs) throw unreachable(reasons, this.#poller.problems, timeoutMs);
      return untilMs - clock.nowMs();
    };
    this.#poller.setPace("fast");
    while (this.#map === null) {
      timeLeftMs();
      for (const address of this.#round()) {
        const leftMs = timeLeftMs();
        try {
          await this.#askAddress(address, Math.min(CALL_TIMEOUT_MS, leftMs));
          if (this.#map !== null) break;
          reasons.set(formatAddress(address), NOT_JOINED);
        } catch (error) {
          if (!(error instanceof CremaError) || FINAL.has(error.code)) throw error;
          reasons.set(formatAddress(address), error.message);
        }
      }
      const pauseMs = reasons.size === 0 ? FIRST_LIST_MS : PAUSE_MS;
      if (this.#map === null) await sleep(clock, pauseMs);
    }
    this.#poller.setPace("off");
    this.#report(null);
    this.#later(REFRESH_MS);
  }

  /**
   * Yields the named addresses in random order. Those that a provider lists meanwhile come next, because a few silent addresses would otherwise
   * use up the time of every attempt to connect.
   */
  *#round(): Generator<Address, void> {
    const { random } = this.#parts;
    const waiting = random.shuffle([...this.#named]);
    const seen = new Set(waiting.map(formatAddress));
    for (let address = waiting.shift(); address !== undefined; address = waiting.shift()) {
      yield address;
      const listed = this.#poller.addresses.filter((each) => !seen.has(formatAddress(each)));
      for (const each of listed) seen.add(formatAddress(each));
      waiting.unshift(...random.shuffle(listed));
    }
  }

  /** As {@link begin}, but tries until the follower is closed, and reports every failed round. */
  seek(): void {
    this.#failingSinceMs = this.#parts.clock.nowMs();
    this.#poller.setPace("fast");
    this.#later(0);
  }

  /** Something does not fit the map: there may be a newer one. */
  doubt(): void {
    if (this.#isAsking || this.#closed || this.#map === null) return;
    this.#later(Math.max(0, this.#askedAtMs + PAUSE_MS - this.#parts.clock.nowMs()));
  }

  /** Starts from `map` instead of {@link begin}. */
  adopt(map: ClusterMap): void {
    this.#map = map;
    this.#parts.onMap(map, null);
    this.#report(null);
    this.#later(PAUSE_MS);
  }

  /** `remote` answered where a member was expected. Returns whether it belongs to the client's cluster. */
  met({ clusterId }: Identity): boolean {
    if (this.#map === null || clusterId === this.#map.clusterId) return true;
    if (clusterId !== null) this.#hasMetForeign = true;
    return false;
  }

  close(): void {
    this.#closed = true;
    this.#poller.close();
    this.#timer?.cancel();
  }

  #later(delayMs: number): void {
    if (this.#closed) return;
    this.#timer?.cancel();
    this.#timer = this.#parts.clock.setTimer(
      delayMs,
      () => void (this.#map === null ? this.#seekRound() : this.#refresh()),
    );
  }

  async #seekRound(): Promise<void> {
    const failures = new Map<string, CremaError>();
    for (const address of this.#parts.random.shuffle([...this.#named])) {
      const error = await failureOf(this.#askAddress(address, CALL_TIMEOUT_MS));
      if (this.#closed) return;
      if (this.#map !== null) {
        this.#failures = 0;
        this.#poller.setPace("off");
        this.#later(REFRESH_MS);
        // A member without data may be all that is left of the cluster.
        if (this.#map.members.length > holdersIn(this.#map).length) await this.#probeMembers();
        else this.#report(null);
        return;
      }
      failures.set(formatAddress(address), error ?? new CremaError("CREMA_NOT_READY", NOT_JOINED));
    }
    const { isComplete, problems } = this.#poller;
    if (
      failures.size === 0 &&
      !isComplete &&
      this.#parts.clock.nowMs() - this.#failingSinceMs < CALL_TIMEOUT_MS
    ) {
      this.#later(FIRST_LIST_MS);
      return;
    }
    this.#report(outage(failures, problems));
    this.#later(PAUSE_MS * Math.min(++this.#failures, 8));
  }

  /** Failed fetches may all have gone to dead members, so an outage is reported only after many were asked at once. */
  async #probeMembers(): Promise<void> {
    const { calls, clock, random } = this.#parts;
    const beganMs = clock.nowMs();
    const members = random.shuffle([...holdersIn(this.#map)]).slice(0, PROBED_MEMBERS_MAX);
    const failures = new Map<string, CremaError>();
    const probes = members.map(async ({ nodeId, address }) => {
      const error = await failureOf(
        calls.call(nodeId, FETCH_MAP, this.#known, { timeoutMs: CALL_TIMEOUT_MS }),
      );
      if (error === null) this.#report(null);
      else failures.set(formatAddress(address), error);
    });
    this.#isProbing = true;
    await Promise.all(probes);
    this.#isProbing = false;
    if (failures.size === members.length && this.#respondedAtMs < beganMs) this.#report(outage(failures, []));
  }

  #report(error: CremaError | null): void {
    if (error === null) this.#respondedAtMs = this.#parts.clock.nowMs();
    if (!this.#closed) this.#parts.onReachability(error);
  }

  async #refresh(): Promise<void> {
    this.#isAsking = true;
    this.#askedAtMs = this.#parts.clock.nowMs();
    if (this.#failures === 0) this.#failingSinceMs = this.#askedAtMs;
    if (await succeeds(this.#askSomebody())) {
      this.#failures = 0;
      this.#hasMetForeign = false;
      this.#report(null);
    } else {
      this.#failures++;
      if (this.#failures > 1 && !this.#isProbing && !this.#closed) void this.#probeMembers();
      if (this.#hasMetForeign) await succeeds(this.#seekSuccessor());
    }
    // A single failure is usually a single member.
    this.#poller.setPace(this.#failures > 1 ? "fast" : "off");
    this.#isAsking = false;
    this.#later(this.#failures === 0 ? REFRESH_MS : PAUSE_MS * Math.min(this.#failures, 8));
  }

  async #seekSuccessor(): Promise<void> {
    const { calls, clock, random } = this.#parts;
    const map = this.#map;
    if (map === null || this.#closed) return;
    const found = await findSuccessor({
      calls,
      random,
      nodes: [
        ...this.#parts.nodes,
        ...random.shuffle([...this.#poller.addresses]).slice(0, PROBED_MEMBERS_MAX),
      ],
      map,
      silentMs: clock.nowMs() - this.#failingSinceMs,
    });
    if (found === "alive") {
      this.#failingSinceMs = clock.nowMs();
      this.#hasMetForeign = false;
    } else if (found !== "unknown" && found.clusterVersion >= CLUSTER_VERSION_MIN && !this.#closed) {
      this.#parts.onSuccessor(found, map);
    }
  }

  /** A member to whom there is a connection; without one any member and who was named, in turn. */
  async #askSomebody(): Promise<void> {
    const { links, calls, random } = this.#parts;
    const nodes = this.#named;
    const members = holdersIn(this.#map);
    const spokenTo = members.filter(({ nodeId }) => links.isUp(nodeId));
    const asked = spokenTo.length > 0 && this.#failures < 2 ? spokenTo : members;
    const member = asked[random.nextBelow(Math.max(1, asked.length))];
    const named = nodes[random.nextBelow(Math.max(1, nodes.length))];
    if (named !== undefined && (member === undefined || this.#failures % 2 === 1)) {
      const responder = await this.#askAddress(named, CALL_TIMEOUT_MS);
      if (isWithoutData(this.#map, responder))
        throw new CremaError("CREMA_UNREACHABLE", "only a member without data has responded");
    } else if (member !== undefined)
      this.#take(await calls.call(member.nodeId, FETCH_MAP, this.#known, { timeoutMs: CALL_TIMEOUT_MS }));
  }

  /** Resolves with the node that has responded. */
  async #askAddress(address: Address, timeoutMs: number): Promise<NodeId> {
    const options = { timeoutMs };
    const { value, remote } = await this.#parts.calls.callAddress(
      address,
      FETCH_MAP,
      // The map of a superseded timeline may have the higher version.
      this.#map?.recoveries === undefined ? this.#known : 0,
      options,
    );
    if (!this.met(remote))
      throw new CremaError(
        "CREMA_CLUSTER_MISMATCH",
        `${formatAddress(address)} is not in this client's cluster`,
      );
    this.#parts.onAnswered?.(remote.node, address);
    this.#take(value);
    return remote.node;
  }

  get #named(): readonly Address[] {
    return [...this.#parts.nodes, ...this.#poller.addresses];
  }

  get #known(): number {
    return this.#map?.version ?? 0;
  }

  /** null: there is no newer map. */
  #take(answer: unknown): void {
    if (!isBytes(answer) || this.#closed) return;
    const map = decodeMap(answer);
    if (map.clusterVersion < CLUSTER_VERSION_MIN) throw tooOld(map);
    // Somebody else may have the address of a node that was named.
    const previous = this.#map;
    if (previous !== null && !isLater(map, previous)) return;
    // Sessions and terms of a diverged timeline mean as little as those of another cluster.
    if (previous !== null && !descendsFrom(map, timelineOf(previous))) {
      this.#parts.onSuccessor(map, previous);
      return;
    }
    this.#map = map;
    this.#parts.onMap(map, previous);
  }
}

/** Whether `work` ends without a `CremaError`. */
async function succeeds(work: Promise<void>): Promise<boolean> {
  return (await failureOf(work)) === null;
}

async function failureOf(work: Promise<unknown>): Promise<CremaError | null> {
  try {
    await work;
    return null;
  } catch (error) {
    if (!(error instanceof CremaError)) throw error;
    return error;
  }
}

/** Whether the nodes refuse the client, so that waiting for them does not help. */
export function isRefusal({ code }: CremaError): boolean {
  return FINAL.has(code);
}

/** A refusal among `failures`, which are by address, says more than the silence of the others. */
function outage(failures: ReadonlyMap<string, CremaError>, problems: readonly string[]): CremaError {
  const named = [...failures].slice(0, NAMED_MAX).map(([address, { message }]) => `${address}: ${message}`);
  const reasons = [...named, ...problems].join("; ") || "the seed providers list no node";
  // A node that rejects the secret ends the TLS handshake, which the transport reports like any failure to connect.
  const mistrust = [...failures.values()].find(({ message }) =>
    /: (it has a different secret|its certificate is not trusted)/.test(message),
  );
  return (
    [...failures.values()].find(isRefusal) ??
    (mistrust && new CremaError("CREMA_SECRET_MISMATCH", mistrust.message, { cause: mistrust })) ??
    new CremaError("CREMA_UNREACHABLE", `no member of the cluster responds. ${reasons}`, { retryable: true })
  );
}

function tooOld({ clusterVersion }: ClusterMap): CremaError {
  return new CremaError(
    "CREMA_PROTOCOL",
    `the cluster is at version ${clusterVersion}, but this client needs version ${CLUSTER_VERSION_MIN}: ` +
      `upgrade all nodes to release ${firstRelease(CLUSTER_VERSION_MIN)}, then run 'crema upgrade'`,
  );
}

function unreachable(
  reasons: ReadonlyMap<string, string>,
  problems: readonly string[],
  timeoutMs: number,
): CremaError {
  const each = [...[...reasons].map(([address, reason]) => `${address}: ${reason}`), ...problems].join("; ");
  return new CremaError("CREMA_UNREACHABLE", `no node responded within ${timeoutMs} ms. ${each}`, {
    retryable: true,
  });
}
