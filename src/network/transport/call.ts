/**
 * Declarations of the calls between nodes. `Rpc` derives the types of caller and handler from a declaration, validates both directions,
 * and enforces its version and rights. The name and the wire form of a released call must never change.
 */
// @public

import { CLUSTER_VERSION_FIRST, CLUSTER_VERSION_MIN } from "../../foundation/base/cluster-version.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";

export interface CallSpec<Request = unknown, Response = unknown> {
  readonly name: string;
  /** The version that both ends must speak, or the call fails with CREMA_PROTOCOL. Default: the oldest supported one. */
  readonly since: number;
  /** Both codecs default to `wire.none`. */
  readonly request: wire.Codec<Request>;
  readonly response: wire.Codec<Response>;
  /** Whether clients may make the call too. Those with a user login also need a rule in `call-rights.ts`. Default false. */
  readonly isForClients: boolean;
  /** Whether the call may be sent again although it may have been executed. */
  readonly isRepeatable: boolean;
  /** The timeout of a caller that gives none. */
  readonly timeoutMs: number;
  /** Whether the request or the response may be large, so that the timeout is renewed while a slow frame crosses the link. Default false. */
  readonly isTransfer?: boolean;
}

/** Declares a call that changes something. By default it is not repeatable, and times out after two seconds. */
export function defineCall<Request = null, Response = unknown>(
  name: string,
  spec: Partial<CallSpec<Request, Response>>,
): CallSpec<Request, Response>;
export function defineCall(name: string, spec: Partial<CallSpec>): CallSpec {
  const defaults = { since: CLUSTER_VERSION_MIN, isForClients: false, isRepeatable: false, timeoutMs: 2_000 };
  return Object.freeze({ name, request: wire.none, response: wire.none, ...defaults, ...spec });
}

/** Declares a call that changes nothing, and so is repeatable. Its default timeout lets a status be gathered within a second. */
export const defineQuery: typeof defineCall = (name, spec) =>
  defineCall(name, { isRepeatable: true, timeoutMs: 800, ...spec });

/** Asks which node runs at an address. Nodes of unsupported releases may ask it too. */
export const WHO = defineQuery("node.who", { since: CLUSTER_VERSION_FIRST, response: wire.nodeId });

/** Whether `error` is the failure of a call, and sending that call again cannot duplicate its effect. */
export function mayRepeat(spec: CallSpec, error: unknown): error is CremaError {
  return error instanceof CremaError && (spec.isRepeatable || !error.ambiguous);
}

/** A `catch` handler for callers that continue without a peer that fails. It rethrows anything but an operational failure. */
export function noResponse(error: unknown): undefined {
  if (!(error instanceof CremaError)) throw error;
}

/** Decodes the request or the response of a call. Throws CREMA_PROTOCOL if it is malformed. */
export function decodePart(spec: CallSpec, part: "request" | "response", data: unknown): unknown {
  try {
    return spec[part].decode(data);
  } catch (cause) {
    if (!(cause instanceof WireError)) throw cause;
    const message = `malformed ${part} of '${spec.name}': ${cause.message}`;
    const ambiguous = part === "response" && !spec.isRepeatable;
    throw new CremaError("CREMA_PROTOCOL", message, { cause, ambiguous });
  }
}
