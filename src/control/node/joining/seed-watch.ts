/**
 * Warns a member when none of its seeds leads to its cluster. The cluster keeps working, but a machine with the same settings could not
 * join it, so failed nodes would not be replaced.
 */

import type { Member } from "../../../fleet/member/member.ts";
import { type Address, formatAddress, sameAddress } from "../../../foundation/base/address.ts";
import type { Timer } from "../../../foundation/ports/clock.ts";
import { noResponse, WHO } from "../../../network/transport/call.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import { type Finding, findings } from "../../../servers/admin/problems.ts";
import type { OwnAddress } from "../membership/own-address.ts";
import type { OtherClusters } from "./other-clusters.ts";

const CHECK_MS = 4_000;
/** The number of consecutive failed checks before the warning, so that the restart of a seed causes none. */
const MISSES_MIN = 3;
const ASKED_AT_ONCE_MAX = 8;
const ASK_TIMEOUT_MS = 2_000;
const SHOWN_MAX = 5;

export interface SeedWatchDeps {
  readonly node: Member & { readonly ownAddress: OwnAddress; readonly otherClusters: OtherClusters };
  readonly calls: Rpc;
  /** The addresses behind the seeds, as last resolved. */
  readonly addresses: () => readonly Address[];
  readonly providerProblems: () => readonly string[];
}

export class SeedWatch {
  readonly #deps: SeedWatchDeps;
  #timer: Timer | null = null;
  #misses = 0;
  #isClosed = false;

  constructor(deps: SeedWatchDeps) {
    this.#deps = deps;
  }

  /** The warning for operators, or null if a seed leads to this cluster. */
  get problem(): string | null {
    if (this.#misses < MISSES_MIN) return null;
    const addresses = this.#deps.addresses().map(formatAddress);
    const more = addresses.length > SHOWN_MAX ? ` and ${addresses.length - SHOWN_MAX} more` : "";
    const tried =
      addresses.length === 0 ? [] : [`no member at ${addresses.slice(0, SHOWN_MAX).join(", ")}${more}`];
    const causes = [...tried, ...this.#deps.providerProblems()].join("; ") || "no seed name resolves";
    return `no seed leads to this cluster (${causes}), so new nodes with these seeds cannot join: update --seed or what it refers to`;
  }

  /** Seeds that are gone are a note, because every fleet outlives its first machines. A provider that fails is a problem. */
  get findings(): readonly Finding[] {
    return findings(this.#deps.providerProblems().length > 0 ? "misconfigured" : "seeds-gone", [
      this.problem,
    ]);
  }

  /** Starts the periodic check, once the node has entered a cluster. A node without seeds is never warned. */
  start(): void {
    this.#timer?.cancel();
    if (this.#isClosed || this.#deps.node.options.seeds.length === 0) return;
    this.#timer = this.#deps.node.clock.setTimer(CHECK_MS, () => void this.#check());
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  async #check(): Promise<void> {
    const { node, addresses } = this.#deps;
    this.start();
    // This node's data belongs to another cluster than its seeds lead to. That is already logged, with better advice.
    if (node.otherClusters.refusal !== null) return;
    const seeds = addresses();
    const isLed = seeds.some((seed) => this.#isKnownMember(seed)) || (await this.#askSome(seeds));
    if (this.#isClosed) return;
    if (isLed && this.problem !== null) node.log("info", "a seed leads to this cluster again");
    this.#misses = isLed ? 0 : this.#misses + 1;
    if (this.#misses === MISSES_MIN) node.log("warn", this.problem ?? "");
  }

  #isKnownMember(address: Address): boolean {
    const { gossip, control, ownAddress } = this.#deps.node;
    return (
      sameAddress(address, ownAddress.value) || gossip.livingAt(address)?.meta.clusterId === control.clusterId
    );
  }

  /** Returns whether some of `seeds` reach a member, possibly under an address that it does not advertise, as with a load balancer. */
  async #askSome(seeds: readonly Address[]): Promise<boolean> {
    const from = (this.#misses * ASKED_AT_ONCE_MAX) % Math.max(1, seeds.length);
    const asked = [...seeds.slice(from), ...seeds.slice(0, from)].slice(0, ASKED_AT_ONCE_MAX);
    return (await Promise.all(asked.map((address) => this.#answersAsMember(address)))).includes(true);
  }

  async #answersAsMember(address: Address): Promise<boolean> {
    const { calls, node } = this.#deps;
    const found = await calls
      .callAddress(address, WHO, null, { timeoutMs: ASK_TIMEOUT_MS })
      .catch(noResponse);
    return found?.remote.clusterId === node.control.clusterId;
  }
}
