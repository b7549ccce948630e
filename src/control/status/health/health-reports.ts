/**
 * Reports the problems that only a member itself can notice: that it is unready, that its disk takes no writes, or one of
 * `problems/own-problems.ts`. The status and safe-to-stop ask all members. For readiness, a node polls those that decline leadership.
 */

import { askMembers } from "../../../fleet/member/ask-members.ts";
import type { Member, StandingView } from "../../../fleet/member/member.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import type { MemoryClaim } from "../../../foundation/ports/machine.ts";
import { defineQuery } from "../../../network/transport/call.ts";
import type { Relays } from "../../../network/transport/relay/relays.ts";
import { type Finding, isProblemKind } from "../../../servers/admin/problems.ts";
import { MEMBER_TROUBLES, type MemberTroubleKind } from "../../../servers/admin/status.ts";
import { ownHindrance, type ServingMember } from "./member-health.ts";
import { type ReadinessView, servingObstacle } from "./readiness.ts";

/** A member of a later release may know more kinds. */
const KIND = wire.mapped(
  wire.string,
  (kind): Finding["kind"] => (isProblemKind(kind) ? kind : "other"),
  String,
);
const HEALTH = defineQuery("node.health", {
  response: wire.record({
    unready: wire.nullable(wire.string),
    hindrance: wire.oneOf([...MEMBER_TROUBLES, null], null),
    unwritable: wire.nullable(wire.string),
    findings: wire.list(wire.record({ kind: KIND, text: wire.string })),
    relays: wire.strings,
    omitted: wire.strings,
    memoryClaim: wire.optional(wire.row({ pool: wire.string, share: wire.amount })),
  }),
});
const POLL_MS = 1_000;

/** A member's report on its own health. */
export interface HealthReport {
  /** The reason why the member cannot serve, or null if it can or is stopping. */
  readonly unready: string | null;
  /** The local problem that makes the member unready; null if there is none. */
  readonly hindrance: MemberTroubleKind | null;
  /** The reason why none of the member's replicas can acknowledge a write, or null. */
  readonly unwritable: string | null;
  readonly findings: readonly Finding[];
  /** The ids of the members that relay this member's links. */
  readonly relays: readonly string[];
  /** The addresses of running members that this member's trusted seed provider omits. */
  readonly omitted: readonly string[];
  /** Present if the member's memory limit is derived. */
  readonly memoryClaim?: MemoryClaim;
}

/** A member that watches its links. */
export interface LinkWatchingMember extends ServingMember {
  readonly membership: ServingMember["membership"] &
    WriteProbeDeps["membership"] & { readonly omittedMembers: readonly string[] };
  readonly relays: Relays;
  readonly ownProblems: {
    list(): readonly Finding[];
    readonly ofProcess: { memoryClaim?(): MemoryClaim | undefined };
  };
}

/** Serves this node's report, and gathers those of the others. */
export class HealthReports {
  /** The members that could not acknowledge writes at the last poll. */
  unwritable: ReadonlySet<NodeId> = new Set();
  readonly #node: LinkWatchingMember & ReadinessView;
  readonly #probe: WriteProbe;

  constructor(node: LinkWatchingMember) {
    this.#node = { ...node, health: this };
    this.#probe = new WriteProbe(node);
    node.tasks.every(POLL_MS, () => this.#poll());
    node.calls.handle(HEALTH, () => this.#own());
  }

  /** Updates {@link unwritable}. Sends nothing in a healthy cluster: a member with a disk problem declines leadership. */
  #poll(): void {
    const { gossip, log } = this.#node;
    const declining = gossip.members().filter(({ state, meta }) => state === "alive" && meta.reluctant);
    if (declining.length + this.unwritable.size === 0) return;
    this.gather(declining.map(({ id }) => id)).then(
      (reports) => {
        this.unwritable = new Set(
          [...reports].flatMap(([id, report]) => (report.unwritable === null ? [] : id)),
        );
      },
      (error: unknown) => log("error", `failed to poll the health of members: ${String(error)}`),
    );
  }

  /** Returns the reports of this node and the living members that respond. `only` restricts the members that are asked. */
  async gather(only?: readonly NodeId[]): Promise<ReadonlyMap<NodeId, HealthReport>> {
    const { nodeId } = this.#node;
    const [responses, own] = await Promise.all([
      askMembers(this.#node, HEALTH, null, only),
      only?.includes(nodeId) === false ? null : this.#own(),
    ]);
    const reports = new Map<NodeId, HealthReport>(responses);
    return own === null ? reports : reports.set(nodeId, own);
  }

  async #own(): Promise<HealthReport> {
    const { lifecycle, ownProblems, relays } = this.#node;
    const memoryClaim = ownProblems.ofProcess.memoryClaim?.();
    return {
      unwritable: await this.#probe.obstacle(),
      unready: lifecycle.isEnding ? null : servingObstacle(this.#node),
      hindrance: ownHindrance(this.#node)?.kind ?? null,
      findings: ownProblems.list(),
      relays: relays.inUse,
      omitted: this.#node.membership.omittedMembers,
      ...(memoryClaim === undefined ? {} : { memoryClaim }),
    };
  }
}

/** The timeout of a test write. It leaves time to respond to the caller. */
const CONFIRM_MS = 500;
/** A result is reused for this long, which limits the writes that health checks cause. */
const REUSE_MS = 1_000;
const STALLED = "its disk does not confirm writes";

interface WriteProbeDeps extends Pick<Member, "clock" | "lifecycle"> {
  readonly standing: StandingView;
  readonly membership: { readonly memory: { testWrite(): Promise<void> | null } };
}

/** Tests the log store with a write, because an idle node would not notice a stalled disk. At most one write is in progress. */
class WriteProbe {
  readonly #node: WriteProbeDeps;
  #result: Promise<string | null> = Promise.resolve(null);
  #validUntilMs = Number.NEGATIVE_INFINITY;

  constructor(node: WriteProbeDeps) {
    this.#node = node;
  }

  /** Returns why the store cannot acknowledge a write, or null if it can. A disk that is only nearly full still can. */
  async obstacle(): Promise<string | null> {
    const { clock, lifecycle, standing, membership } = this.#node;
    if (standing.storeFailure !== null) return "its log store has failed";
    if (standing.diskFull !== null && !standing.takesRemovals) return "its disk is full";
    if (clock.nowMs() < this.#validUntilMs) return this.#result;
    const write = lifecycle.isEnding || standing.diskFull !== null ? null : membership.memory.testWrite();
    if (write === null) return standing.diskStalled ? STALLED : null;
    const startedAtMs = clock.nowMs();
    this.#validUntilMs = Number.POSITIVE_INFINITY;
    this.#result = new Promise((resolve) => {
      const timer = clock.setTimer(CONFIRM_MS, () => resolve(STALLED));
      void write.then(() => {
        timer.cancel();
        this.#validUntilMs = startedAtMs + REUSE_MS;
        resolve(null);
      });
    });
    return this.#result;
  }
}
