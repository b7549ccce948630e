/**
 * Tracks which members a trusted seed provider is known to list. When the provider omits a machine, that proves the machine gone
 * only if the provider has listed it before. The provider loses that trust if it omits the machine for a whole `--auto-recover`
 * period while the machine is running.
 *
 * @see docs/decisions/0015-forced-recovery.md
 */

import type { ClusterMap, MapMember } from "../../../fleet/cluster/cluster-map.ts";
import { isIpAddress } from "../../../fleet/cluster/founding/seed-list.ts";
import { holdersIn } from "../../../fleet/cluster/holders.ts";
import { machineAddress, machineOf } from "../../../fleet/cluster/machine-members.ts";
import type { SeedPoller } from "../../../fleet/cluster/seeds/seed-poller.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { type Address, formatAddress } from "../../../foundation/base/address.ts";
import type { Timer } from "../../../foundation/ports/clock.ts";
import type { Resolver } from "../../../network/transport/network.ts";
import { omissionText } from "../../status/loss-advice.ts";
import type { MemberNotes } from "./member-notes.ts";

const CHECK_MS = 1_000;
/** After a member was first missed, the providers are polled at the fast pace for this long. */
const WATCH_MS = 30_000;
const NAMES_VALID_MS = 30_000;

export interface ListedMembersDeps {
  readonly node: Member;
  readonly poller: Pick<SeedPoller, "accelerate" | "addresses" | "isFailing">;
  readonly resolver: Resolver;
  readonly notes: MemberNotes;
}

export class ListedMembers {
  /** The addresses of running machines that the provider has omitted for a whole period. */
  omitted: readonly string[] = [];
  readonly #deps: ListedMembersDeps;
  /** The time since which the provider has omitted each machine. */
  #missedSinceMs = new Map<string, number>();
  #names = { untilMs: 0, resolved: new Map<string, readonly Address[]>() };
  #timer: Timer | null = null;

  constructor(deps: ListedMembersDeps) {
    this.#deps = deps;
    this.#schedule();
  }

  /** Whether the provider is known to list the machine of `member` while it runs. */
  has(member: MapMember): boolean {
    return this.#deps.notes.value.listed?.includes(machineOf(member)) === true;
  }

  close(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  #schedule(): void {
    const { clock, control, lifecycle } = this.#deps.node;
    this.#timer = clock.setTimer(CHECK_MS, () => {
      const checked =
        control.map === null || this.#deps.poller.isFailing ? Promise.resolve() : this.#check(control.map);
      void checked.then(() => lifecycle.isClosed || this.#timer === null || this.#schedule());
    });
  }

  async #check(map: ClusterMap): Promise<void> {
    const { node, poller, notes } = this.#deps;
    const machines = holdersIn(map).map((member) => ({ member, address: machineAddress(map, member) }));
    const formsOf = await this.#resolve([...poller.addresses, ...machines.map(({ address }) => address)]);
    if (node.lifecycle.isClosed) return;
    const answer = new Set(poller.addresses.flatMap(formsOf));
    const missedSinceMs = new Map<string, number>();
    const omitted = new Map<string, string>();
    const listed = new Set<string>();
    for (const { member, address } of machines) {
      const machine = machineOf(member);
      const isListed = formsOf(address).some((form) => answer.has(form));
      if (isListed || this.has(member)) listed.add(machine);
      if (isListed) continue;
      const sinceMs = this.#missedSinceMs.get(machine) ?? node.clock.nowMs();
      if (!this.#missedSinceMs.has(machine)) poller.accelerate(WATCH_MS);
      missedSinceMs.set(machine, sinceMs);
      if (this.#heardAtMs(member) - sinceMs >= node.options.autoRecoverMs)
        omitted.set(machine, formatAddress(address));
    }
    this.#missedSinceMs = missedSinceMs;
    const news = [...omitted.values()].filter((address) => !this.omitted.includes(address));
    if (news.length > 0) node.log("warn", omissionText(news));
    this.omitted = [...omitted.values()];
    notes.update({ listed: [...listed].filter((machine) => !omitted.has(machine)) });
  }

  #heardAtMs({ nodeId }: MapMember): number {
    const { node } = this.#deps;
    if (nodeId === node.nodeId) return node.clock.nowMs();
    const times = [node.gossip.heardFromAtMs(nodeId), node.links.lastHeardMs(nodeId)];
    return Math.max(...times.map((atMs) => atMs ?? Number.NEGATIVE_INFINITY));
  }

  /**
   * Resolves the host names among `addresses`. Returns a function that lists all forms of an address: the address itself, and the
   * IP addresses behind it.
   */
  async #resolve(addresses: readonly Address[]): Promise<(address: Address) => readonly string[]> {
    const { node, resolver } = this.#deps;
    const nowMs = node.clock.nowMs();
    if (nowMs >= this.#names.untilMs) this.#names = { untilMs: nowMs + NAMES_VALID_MS, resolved: new Map() };
    const { resolved } = this.#names;
    const names = addresses.filter(
      (address) => !isIpAddress(address.host) && !resolved.has(formatAddress(address)),
    );
    await Promise.all(
      names.map(async (name) =>
        resolved.set(formatAddress(name), await resolver.resolve(name).catch(() => [])),
      ),
    );
    return (address) => [address, ...(resolved.get(formatAddress(address)) ?? [])].map(formatAddress);
  }
}
