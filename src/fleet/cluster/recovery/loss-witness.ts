/**
 * A node's vote on a recovery of the system group: whether its own seed providers confirm that the lost machines are gone. A node
 * that waits to join votes too. @see docs/decisions/0015-forced-recovery.md
 */

import { type Address, formatAddress, parseAddress, sameAddress } from "../../../foundation/base/address.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import { defineCall } from "../../../network/transport/call.ts";
import type { Resolver } from "../../../network/transport/network.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import { type ClusterMap, findMember, type MapMember } from "../cluster-map.ts";
import { isIpAddress } from "../founding/seed-list.ts";
import { machineAddress } from "../machine-members.ts";
import type { SeedPoller } from "../seeds/seed-poller.ts";

const ADDRESS = wire.mapped(
  wire.string,
  (text) => parseAddress(text) ?? wire.refuse("an address"),
  formatAddress,
);
const VOTE = defineCall("cluster.recovery-vote", {
  request: wire.row({
    clusterId: wire.string,
    mapVersion: wire.natural,
    coordinator: ADDRESS,
    lost: wire.list(ADDRESS),
  }),
  response: wire.row({ objection: wire.nullable(wire.string), listed: wire.list(ADDRESS) }),
  isRepeatable: true,
});
/** After a request, the providers are polled at the fast pace for this long. */
const WATCH_MS = 30_000;

/** The loss that a coordinator asks the listed nodes to confirm. */
export interface LossClaim {
  readonly clusterId: string;
  readonly mapVersion: number;
  /** The address of the coordinator's machine. */
  readonly coordinator: Address;
  /** All known addresses of the lost machines. */
  readonly lost: readonly Address[];
}

/** The response to a {@link LossClaim}. */
export interface LossVote {
  /** The node that has voted, or null if none responded. */
  readonly voter: NodeId | null;
  /** The voter's objection, or null if it agrees. */
  readonly objection: string | null;
  /** The addresses that the voter's seed providers listed last. */
  readonly listed: readonly Address[];
}

export interface LossWitnessDeps {
  readonly self: NodeId;
  readonly periodMs: number;
  /** The poller of the seed provider, or null if this node has no trusted provider. */
  readonly poller: Pick<SeedPoller, "accelerate" | "addresses" | "listedWithin" | "problems"> | null;
  readonly resolver: Resolver;
  readonly calls: Pick<Rpc, "handle" | "callAddress">;
  readonly map: () => ClusterMap | null;
  /** Whether this node's provider is known to list `member` while it runs. */
  readonly hasListed: (member: MapMember) => boolean;
}

/** Votes on claims that machines are lost, and requests the votes of other nodes. */
export class LossWitness {
  readonly #deps: LossWitnessDeps;

  constructor(deps: LossWitnessDeps) {
    this.#deps = deps;
    deps.calls.handle(VOTE, (claim) => this.vote(claim));
  }

  /** Returns the vote of this node. */
  async vote(claim: LossClaim): Promise<LossVote> {
    const { self, poller } = this.#deps;
    poller?.accelerate(WATCH_MS);
    return { voter: self, listed: poller?.addresses ?? [], objection: await this.#objectionTo(claim) };
  }

  /** Requests the vote of the node at `address`. A failed call counts as an objection. */
  async ask(address: Address, claim: LossClaim): Promise<LossVote> {
    try {
      const { value, remote } = await this.#deps.calls.callAddress(address, VOTE, claim);
      return { voter: remote.node, ...value };
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      return { voter: null, objection: error.message, listed: [] };
    }
  }

  async #objectionTo({ clusterId, mapVersion, coordinator, lost }: LossClaim): Promise<string | null> {
    const { poller, periodMs } = this.#deps;
    const map = this.#deps.map();
    if (poller === null) return "the node runs without --trust-seed-provider or without a seed provider";
    if (map !== null && (map.clusterId !== clusterId || map.version > mapVersion))
      return "the node has a newer cluster map, or belongs to another cluster";
    const unknownTo = map && this.#neverListed(map, coordinator, lost);
    if (unknownTo != null)
      return `the seed provider was not seen to list ${formatAddress(unknownTo)} while it ran, so its absence is no evidence: see 'crema recover'`;
    const period = `the last ${periodMs / 1_000} s`;
    const current = poller.addresses;
    const recent = poller.listedWithin(periodMs);
    if (recent === null)
      return poller.problems[0] ?? `the seed provider's answers do not cover ${period} yet`;

    const resolved = await this.#resolve([...recent, ...lost, coordinator]);
    const formsOf = (address: Address): readonly string[] =>
      [address, ...(resolved.get(formatAddress(address)) ?? [])].map(formatAddress);
    const firstIn = (list: readonly Address[], sought: readonly Address[]): Address | undefined => {
      const forms = new Set(list.flatMap(formsOf));
      return sought.find((address) => formsOf(address).some((form) => forms.has(form)));
    };
    const stillListed = firstIn(recent, lost);
    if (stillListed !== undefined)
      return `the seed provider has listed ${formatAddress(stillListed)} within ${period}`;
    // Rules out an empty list, and a list of other addresses than those that members advertise.
    if (firstIn(current, [coordinator]) === undefined)
      return `the seed provider does not list the surviving machine ${formatAddress(coordinator)}`;
    // The name of a lost machine may have gone with it. That is harmless only if the provider lists advertised names.
    const listsNames =
      !isIpAddress(coordinator.host) && current.map(formatAddress).includes(formatAddress(coordinator));
    const unknown = [...recent, ...(listsNames ? [] : lost)]
      .map(formatAddress)
      .find((text) => resolved.get(text)?.length === 0);
    return unknown === undefined
      ? null
      : `${unknown} does not resolve, so a lost machine may still be listed`;
  }

  /** Returns a lost address that the provider never listed. Only the coordinator's machine checks: others may postdate the loss. */
  #neverListed(map: ClusterMap, coordinator: Address, lost: readonly Address[]): Address | undefined {
    const own = findMember(map, this.#deps.self);
    if (own === null || !sameAddress(machineAddress(map, own), coordinator)) return undefined;
    const isLost = ({ address }: MapMember): boolean => lost.some((each) => sameAddress(each, address));
    return map.members.find((member) => isLost(member) && !this.#deps.hasListed(member))?.address;
  }

  /** Resolves the host names among `addresses`. A failed lookup yields no addresses. */
  async #resolve(addresses: readonly Address[]): Promise<ReadonlyMap<string, readonly Address[]>> {
    const lookups = addresses
      .filter(({ host }) => !isIpAddress(host))
      .map(
        async (name) =>
          [formatAddress(name), await this.#deps.resolver.resolve(name).catch(() => [])] as const,
      );
    return new Map(await Promise.all(lookups));
  }
}
