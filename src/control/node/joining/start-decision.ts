/**
 * The one decision about a node's start: resume, join, found, wait or refuse. It is a pure function of the stored past, the options and
 * the survey of addresses. Clusters never merge, so a node must never serve one beside the cluster that its fleet uses.
 * @see docs/decisions/0006-cluster-founding.md
 */

import type { NodeOptions } from "../../../foundation/config/options.ts";

/** One address of the survey. */
export interface SurveyedAddress {
  readonly address: string;
  readonly isSeed: boolean;
  /** Whose address it is in the stored past: another member's, this node's own before it moved, or nobody's. */
  readonly was: "peer" | "self" | null;
  /** `self` includes the other workers of this machine. A `member` belongs to the cluster of this node's past. */
  readonly found: "unasked" | "silent" | "refused" | "self" | "no-cluster" | "member" | "foreign" | "clone";
  /** The cluster id of a member or a foreign node, or the description of a clone. */
  readonly detail?: string;
}

/** The cluster whose state this node holds. */
export interface OwnCluster {
  readonly clusterId: string;
  /** Where the state was at the start. It is null if the node has founded or joined the cluster since. */
  readonly directory: "default" | "given" | null;
  /** Whether the node has opened its state. Until then it does not vote. */
  readonly isOpen: boolean;
  /** Whether the directory was last used at another address or, for a default directory, on another machine. */
  readonly hasMoved: boolean;
  /** `alone`: the cluster never had another machine. `few`: it has at most two, so one voter may be its majority. */
  readonly size: "alone" | "few" | "many";
  /** Whether the cluster has continued without this state. @see recovery/successor-check.ts */
  readonly history: "current" | "unknown" | "superseded";
  /** Whether another seed has responded for this cluster since the start. Without a `directory`, any other member counts. */
  readonly isConfirmed: boolean;
  /** Whether another cluster may still claim this node's address: the node has just returned, and has met no member. */
  readonly isListening: boolean;
  /** The cluster that seeks a member at this node's address, while this one never had another machine. */
  readonly claim: { readonly clusterId: string; readonly address: string } | null;
}

/** The inputs of {@link decideStart}. */
export interface StartFacts {
  readonly options: Pick<NodeOptions, "bootstrap" | "bootstrapExpect">;
  /** null: the node holds no cluster. Its past is then the addresses that its note names. */
  readonly own: OwnCluster | null;
  readonly addresses: readonly SurveyedAddress[];
  /** Whether `addresses` has all seeds, or the wait for providers and DNS has timed out. */
  readonly isListed: boolean;
  /** @see AddressSurvey.groupSeed */
  readonly groupSeed: string | null;
  /** The data directories that a new cluster would leave behind, or null while that is unknown. */
  readonly unusedDirectories: readonly string[] | null;
}

/**
 * `found` lets a node that has no seeds, or is among them, take part in a founding. `join` gives up any state. A `wait` that `isBrief`
 * ends by itself. A node that `staysClosed` does not open its state, and exits if it refuses.
 */
export type StartDecision =
  | { readonly type: "resume" | "found" }
  | {
      readonly type: "join" | "wait" | "refuse";
      readonly reason: string;
      readonly isBrief?: true;
      readonly staysClosed?: true;
    };

const FORCE = "start the node once with --bootstrap force";

/** Decides what a node does now. */
export function decideStart(facts: StartFacts): StartDecision {
  const { own } = facts;
  if (own === null) return decideFounding(facts);
  const closed = own.isOpen ? null : decideOpening(facts, own);
  return closed === null ? decideServing(facts, own) : { ...closed, staysClosed: true };
}

function decideFounding(facts: StartFacts): StartDecision {
  const { options, addresses, groupSeed, unusedDirectories: unused } = facts;
  if (options.bootstrap === "force") return { type: "found" };
  const { address, detail } = addresses.find(showsCluster) ?? {};
  if (address !== undefined)
    return {
      type: "join",
      reason: `cluster ${detail} runs at ${address}, so this node founds none. If it does not join, add --seed ${address}, or ${FORCE}`,
    };
  if (options.bootstrap === "never") return wait("this node may only join a cluster");
  const peers = addresses.filter(({ was }) => was === "peer");
  if (!facts.isListed || peers.some(isUnasked)) return check("its seeds and its former cluster");
  const silent = peers.flatMap(({ address, found }) => (found === "silent" ? address : [])).join(", ");
  if (silent !== "")
    return wait(
      `the members of this node's former cluster at ${silent} do not respond. If they are gone for good, ${FORCE}`,
    );
  if (groupSeed !== null && options.bootstrapExpect === 0)
    return wait(
      `the seed ${groupSeed} may lead to further nodes: set --bootstrap-expect to the number of nodes that found the cluster, ` +
        "or to 1 if the name is this node's alone",
    );
  if (unused === null) return check("its former data directories");
  if (unused.length === 0) return { type: "found" };
  const reason =
    `this node would found an empty cluster beside the data in ${unused.join(" and ")}. ` +
    `Resume that with --data-dir ${unused[0]}. To begin anew, delete it, or ${FORCE}`;
  return hasPossiblePeer(facts) ? wait(reason) : { type: "refuse", reason, staysClosed: true };
}

/** Returns what keeps the stored state closed, or null if the node may open it and vote. */
function decideOpening(
  facts: StartFacts,
  own: OwnCluster,
): Extract<StartDecision, { reason: string }> | null {
  const { options, addresses } = facts;
  const clone = addresses.find(({ found }) => found === "clone");
  if (clone !== undefined && own.hasMoved) return { type: "refuse", reason: clone.detail ?? "" };
  if (own.history === "superseded")
    return { type: "join", reason: "the cluster has gone on without this node" };
  if (own.history === "unknown") return check("whether its cluster has gone on without it");
  if (!own.hasMoved) return null;
  // A larger cluster admits only one holder of an id, so only the former address matters.
  const mayServeAlone = own.size !== "many";
  const sources = addresses.filter(({ was, isSeed }) => was === "self" || (isSeed && mayServeAlone));
  if (sources.some(isUnasked) || (mayServeAlone && !facts.isListed))
    return check("whether its data directory is a copy");
  if (own.directory !== "default" || !mayServeAlone || options.bootstrap === "force") return null;
  if (addresses.some(showsCluster) || !hasPossiblePeer(facts)) return null;
  return wait(
    `this node's default data directory comes from another machine or address, and no seed or member responds for a cluster. ` +
      `If the directory is a copy, as in a machine image, delete it. If it has moved here, ${FORCE}`,
  );
}

function decideServing(facts: StartFacts, own: OwnCluster): StartDecision {
  const { clusterId, claim, directory } = own;
  const isForced = facts.options.bootstrap === "force";
  const seeds = facts.addresses.filter(({ isSeed }) => isSeed);
  const toJoin =
    "save the data with 'crema backup' if you need it, then restart it without its data to join cluster";
  if (claim !== null && !isForced)
    return refuse(
      `this node founded cluster ${clusterId} while cluster ${claim.clusterId}, which had a member at this address, ` +
        `still exists (${claim.address} is trying to reach that member)`,
      `${toJoin} ${claim.clusterId}`,
    );
  const isInDoubt = !own.isConfirmed && !isForced;
  const foreign = seeds.find(({ found }) => found === "foreign");
  if (foreign !== undefined && isInDoubt)
    return refuse(
      `this node's data belongs to cluster ${clusterId}, but its seed ${foreign.address} belongs to cluster ${foreign.detail}`,
      `start it with the --seed of its own cluster, or ${toJoin} ${foreign.detail} (delete its directory, or give it an empty --data-dir)`,
    );
  const clone = seeds.find(({ found }) => found === "clone");
  if (clone !== undefined && own.size !== "many")
    return refuse(
      `${clone.detail}: their data directories are copies of each other`,
      "keep one of them, and start the others with an empty --data-dir",
    );
  if (own.isListening || (directory !== null && isInDoubt && (!facts.isListed || seeds.some(isUnasked))))
    return check("whether its address or its seeds now belong to another cluster");
  // A seed without a cluster may join this one, but not each of its copies.
  const mayBeJoined = !own.hasMoved && seeds.some(({ found }) => found === "no-cluster");
  if (directory === "default" && own.size === "alone" && isInDoubt && hasPossiblePeer(facts) && !mayBeJoined)
    return wait(
      `this node's default data directory holds cluster ${clusterId}, which never had another machine, and no seed responds for it. ` +
        `To join the cluster of the seeds, delete the directory. To serve this one without them, ${FORCE}`,
    );
  return { type: "resume" };
}

/** Whether the seeds say that the fleet has other machines. */
function hasPossiblePeer({ options, addresses, groupSeed }: StartFacts): boolean {
  const hasOtherSeed = addresses.some(({ isSeed, found }) => isSeed && found !== "self");
  return hasOtherSeed || (groupSeed !== null && options.bootstrapExpect !== 1);
}

const showsCluster = ({ isSeed, found }: SurveyedAddress) =>
  found === "member" || (isSeed && found === "foreign");
const isUnasked = ({ found }: SurveyedAddress) => found === "unasked";
const wait = (reason: string) => ({ type: "wait", reason }) as const;
const check = (subject: string) => ({ ...wait(`this node is checking ${subject}`), isBrief: true }) as const;
const refuse = (found: string, advice: string) =>
  ({ type: "refuse", reason: `${found}. The node refuses requests and keeps its data: ${advice}` }) as const;
