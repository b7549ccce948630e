/**
 * Whom a node talks to. The rules as pure functions: what the accepting end makes of a hello, and what the dialling end
 * makes of the answer. Two clusters never merge because no link between them passes here.
 */
import { type Address, formatAddress, isLoopbackHost } from "../../foundation/base/address.ts";
import {
  CLUSTER_VERSION_MAX,
  CLUSTER_VERSION_MIN,
  type ClusterVersion,
  firstRelease,
} from "../../foundation/base/cluster-version.ts";
import { CremaError, type CremaErrorCode, isCremaErrorCode } from "../../foundation/base/errors.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Hello, Identity, Purpose, Refusal, Welcome } from "./format/handshake-codec.ts";
import type { Connection } from "./network.ts";

/** Why two nodes do not talk. */
export interface Objection {
  readonly code: CremaErrorCode;
  readonly message: string;
}

/** The state of a node whose cluster map is still below the supported versions. */
export const NOT_RAISED_YET: Objection = Object.freeze({
  code: "CREMA_NOT_READY",
  message:
    `this node's data is below cluster version ${CLUSTER_VERSION_MIN}, which it reaches when a majority of the members run release ` +
    `${firstRelease(CLUSTER_VERSION_MAX)}: start them, or run 'crema recover' if they are lost, or 'crema upgrade' ` +
    `if they run ${firstRelease(CLUSTER_VERSION_MIN)}`,
});

/** What the accepting end answers. */
export type HelloVerdict =
  | { readonly type: "welcome"; readonly protocol: number }
  | { readonly type: "refuse"; readonly objection: Objection };

/** Judges a hello that came to `local`. A hello from `local` itself is welcome: that is how a node finds itself. */
export function judgeHello(hello: Hello, local: Identity, version: ClusterVersion): HelloVerdict {
  const { min, max } = version.speaks;
  const protocol = Math.min(hello.protocolMax, max);
  if (protocol < hello.protocolMin) {
    return refuse(
      "CREMA_PROTOCOL",
      `this node supports cluster versions ${min} to ${max}, the connecting node ${hello.protocolMin} to ${hello.protocolMax}`,
    );
  }
  if (hello.proof.scheme !== 0) {
    return refuse("CREMA_PROTOCOL", `unknown authentication scheme ${hello.proof.scheme}`);
  }
  if (hello.expected !== null && hello.expected !== local.node) {
    return refuse("CREMA_UNREACHABLE", notThere(local, hello.expected));
  }
  if (isSelf(hello.identity, local)) return { type: "welcome", protocol };
  const objection =
    objectionTo(hello.identity, local, hello.purpose) ??
    tooOldFor(version, hello.identity, protocol, hello.purpose);
  return objection === null ? { type: "welcome", protocol } : { type: "refuse", objection };
}

/** Judges the welcome that `local` got where it expected `expected` (null: anybody). Null: go ahead. */
export function judgeWelcome(
  welcome: Welcome,
  local: Identity,
  purpose: Purpose,
  expected: NodeId | null,
  version: ClusterVersion,
): Objection | null {
  if (welcome.protocol > version.speaks.max) {
    return { code: "CREMA_PROTOCOL", message: `cluster version ${welcome.protocol} was never offered` };
  }
  if (welcome.proof.scheme !== 0) {
    return {
      code: "CREMA_PROTOCOL",
      message: `authentication scheme ${welcome.proof.scheme} was never offered`,
    };
  }
  const remote = welcome.identity;
  if (expected !== null && remote.node !== expected) {
    return { code: "CREMA_UNREACHABLE", message: notThere(remote, expected) };
  }
  if (isSelf(remote, local)) return null;
  return objectionTo(remote, local, purpose) ?? tooOldFor(version, remote, welcome.protocol, purpose);
}

/** Why a program that speaks cluster versions up to `speaks` cannot be a member of a cluster at `current`. */
export function tooOld(who: string, speaks: number, current: number): Objection {
  return {
    code: "CREMA_PROTOCOL",
    message:
      `this cluster is at version ${current}, and all its members need release ${firstRelease(current)} ` +
      `or newer: ${who} supports up to version ${speaks} (release ${firstRelease(speaks)})`,
  };
}

/** Why this release does not work with the program at `address`, which speaks only versions below the supported ones. */
export function unsupportedRelease(address: Address, speaks: number): Objection {
  const who = address.port === 0 ? "the client" : formatAddress(address);
  const needed = firstRelease(CLUSTER_VERSION_MIN);
  return {
    code: "CREMA_PROTOCOL",
    message:
      `${who} runs release ${firstRelease(speaks)}, and release ${firstRelease(CLUSTER_VERSION_MAX)} works only with ${needed} or newer: ` +
      `upgrade all clients and then all nodes to ${needed}, and run 'crema upgrade'`,
  };
}

/**
 * Links and streams need the version in force, and clients a supported one. The handshake of a call succeeds with every release,
 * because a node that could not ask whether a cluster exists would found another.
 */
function tooOldFor(
  version: ClusterVersion,
  { address }: Identity,
  speaks: number,
  purpose: Purpose,
): Objection | null {
  if (purpose === "call") return null;
  if (speaks < CLUSTER_VERSION_MIN) return unsupportedRelease(address, speaks);
  // A client, or a node of the previous release, would act on the old version in the map.
  if (version.isOutdated && (purpose === "client" || speaks < version.speaks.max)) return NOT_RAISED_YET;
  if (speaks >= version.current || purpose === "client") return null;
  return tooOld(formatAddress(address), speaks, version.current);
}

/** A refusal as the error that the dialling end reports. */
export function errorOfRefusal(refusal: Refusal): CremaError {
  const code = isCremaErrorCode(refusal.code) ? refusal.code : "CREMA_PROTOCOL";
  return errorOfObjection({ code, message: `${refusal.message} (refused by ${refusal.identity.node})` });
}

export function errorOfObjection(objection: Objection): CremaError {
  const retryable =
    objection.code === "CREMA_UNREACHABLE" ||
    objection.code === "CREMA_NOT_READY" ||
    objection.code === "CREMA_BUSY";
  return new CremaError(objection.code, objection.message, { retryable });
}

/** Both belong to a cluster, and not to the same. */
export function isForeign(one: Identity, other: Identity): boolean {
  return one.clusterId !== null && other.clusterId !== null && one.clusterId !== other.clusterId;
}

/** Whether two identities are those of one process. */
export function isSelf(one: Identity, other: Identity): boolean {
  return one.node === other.node && one.boot === other.boot;
}

/** Whether a channel that `then` opened may go on now that this node is `now`. */
export function sameIdentity(then: Identity, now: Identity): boolean {
  return isSelf(then, now) && then.clusterId === now.clusterId;
}

function notThere(found: Identity, expected: NodeId): string {
  return `${formatAddress(found.address)} is now node ${found.node}, not ${expected}`;
}

function objectionTo(remote: Identity, local: Identity, purpose: Purpose): Objection | null {
  if (remote.node === local.node) {
    return {
      code: "CREMA_ID_CONFLICT",
      message: `node id ${local.node} is held by two live processes: boot ${local.boot} at ${formatAddress(local.address)} and boot ${remote.boot} at ${formatAddress(remote.address)}`,
    };
  }
  if (isForeign(remote, local)) {
    return {
      code: "CREMA_CLUSTER_MISMATCH",
      message: `${formatAddress(local.address)} belongs to cluster ${local.clusterId}, ${formatAddress(remote.address)} to cluster ${remote.clusterId}`,
    };
  }
  if (
    (purpose === "link" || purpose === "relay") &&
    (remote.clusterId === null || local.clusterId === null)
  ) {
    return { code: "CREMA_NOT_READY", message: "a link needs both nodes to belong to a cluster" };
  }
  // A client belongs to none.
  if (purpose === "client" && remote.clusterId === null && local.clusterId === null) {
    return { code: "CREMA_NOT_READY", message: "this node has not joined a cluster yet" };
  }
  return null;
}

function refuse(code: CremaErrorCode, message: string): HelloVerdict {
  return { type: "refuse", objection: { code, message } };
}

/** Why nobody here could dial the node behind `connection` at `advertised`; null when that is not known. */
export function objectionToLoopback(advertised: Address, connection: Connection): Objection | null {
  if (!isLoopbackHost(advertised.host) || connection.isLocal) return null;
  return {
    code: "CREMA_ADDRESS_UNAVAILABLE",
    message:
      `a node on ${connection.remote.host} advertises the loopback address ${formatAddress(advertised)}, ` +
      "which other machines cannot reach: start it with --host set to its machine's address",
  };
}
