/**
 * Builds the advice for an operator when required members do not respond. It appears in the log, in errors and in readiness
 * responses.
 */

import type { Member } from "../../fleet/member/member.ts";
import { formatAddress } from "../../foundation/base/address.ts";
import { SYSTEM_GROUP } from "../../foundation/base/ids.ts";
import { quorumLoss } from "../../requests/routing/group-quorum.ts";

/** Returns short advice on how to regain a lost majority. */
export function quorumLossAdvice(node: Member): string {
  const { options } = node;
  const advice = manualRemedy(node);
  if (options.autoRecoverMs === 0) return advice;
  if (options.trustSeedProvider)
    return `--auto-recover acts after ${options.autoRecoverMs / 1_000} s if the system group has a majority or the seed provider no longer lists their machines; otherwise ${advice}`;
  return `--auto-recover rebuilds the shards after ${options.autoRecoverMs / 1_000} s if the system group has a majority; otherwise ${advice}`;
}

/**
 * Explains why the cluster cannot admit members, and what to do about it. Returns null unless the system group has lost its
 * majority.
 */
export function lostSystemMajority(node: Member): string | null {
  const loss = quorumLoss(node, SYSTEM_GROUP);
  if (loss === null) return null;
  const { voters, answering } = loss;
  const { autoRecoverMs, trustSeedProvider } = node.options;
  const automatic =
    autoRecoverMs === 0 || trustSeedProvider
      ? ""
      : " and --auto-recover cannot act without --trust-seed-provider";
  const waiting = trustSeedProvider
    ? `wait until the seed provider has omitted their machines for ${autoRecoverMs / 1_000} s, `
    : "";
  return (
    `the system group has lost its majority, so no node can join${automatic}. ` +
    `${voters.length - answering.length} of its ${voters.length} voters are unreachable: ${waiting}${manualRemedy(node)}`
  );
}

const OMITTED_NAMED_MAX = 5;

/** Describes the problem of a trusted seed provider that does not list the running members at `addresses`. */
export function omissionText(addresses: readonly string[]): string {
  const more =
    addresses.length > OMITTED_NAMED_MAX ? ` and ${addresses.length - OMITTED_NAMED_MAX} more` : "";
  return (
    `the trusted seed provider omits the running members at ${addresses.slice(0, OMITTED_NAMED_MAX).join(", ")}${more}, ` +
    "so their loss would not be recovered automatically: make it list every machine by its advertised address"
  );
}

function manualRemedy(node: Member): string {
  const remedy = node.durable
    ? "start or reconnect their machines, or run 'crema recover' if they are permanently lost"
    : "reconnect them if they are still running, or run 'crema recover' if they have exited: their in-memory data is lost";
  return `${remedy} (${recoveryAccess(node)})`;
}

/** Says where a recovery can be started. The reader may be looking at a node that waits to join, or at a program without an HTTP port. */
function recoveryAccess({ nodeId, control, gossip }: Member): string {
  for (const candidate of [nodeId, ...(control.map?.members ?? []).map((member) => member.nodeId)]) {
    const member = gossip.member(candidate);
    if (member?.state === "alive" && member.meta.httpPort !== 0)
      return `use --http ${formatAddress({ host: member.address.host, port: member.meta.httpPort })}`;
  }
  return "no running member has an HTTP port, so its program must call node.recoveryPlan() and node.recover()";
}
