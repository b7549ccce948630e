/** Sends a client's calls on eventual keyspaces to members, and moves on to the next member where that is safe. */
import { CremaError } from "../../foundation/base/errors.ts";
import { type NodeId, nodeId } from "../../foundation/base/ids.ts";
import { UnsendableValueError } from "../../foundation/encoding/value-codec.ts";
import { compareStamps, type Stamp } from "../../keyspaces/crdt/stamp.ts";
import { TooFewAnswersError } from "../../keyspaces/eventual/consistency.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import { KEYSPACES, METHODS, type Method, tooLarge } from "./keyspace-calls.ts";
import { asAmbiguous } from "./write-outcome.ts";

export interface RemoteKeyspaceDeps {
  readonly calls: Rpc;
  /** Returns the live members in order of preference. */
  members(): readonly NodeId[];
  readonly requestTimeoutMs: number;
}

export class MemberCalls {
  readonly #parts: RemoteKeyspaceDeps;
  /** The member that answered last. It has this client's latest writes, and is known to be running. */
  #preferred: NodeId | null = null;
  /** The latest time that a member has reported. */
  #seen: Stamp | null = null;

  constructor(parts: RemoteKeyspaceDeps) {
    this.#parts = parts;
  }

  /** A stamp that is later than all reads and writes of this client, or null before its first response. */
  get seen(): Stamp | null {
    return this.#seen;
  }

  /** Records the time in a response, so that later writes exceed it on any member. */
  observe(time: Stamp): void {
    if (this.#seen === null || compareStamps(time, this.#seen) > 0) this.#seen = time;
  }

  /** Asks the members one after the other. The error is ambiguous if any attempt may have changed something. */
  async ask(method: Method, given: readonly unknown[]): Promise<unknown> {
    const effect = METHODS[method];
    let failure: CremaError | null = null;
    let mayHaveChanged = false;
    for (const member of this.#members()) {
      try {
        return await this.#askOne(member, method, given);
      } catch (error) {
        if (!(error instanceof CremaError)) throw error;
        failure = effect === "none" ? asUnchanged(error) : error;
        mayHaveChanged ||= failure.ambiguous;
        if (!isWorthAnotherMember(error) || (mayHaveChanged && effect === "each-time")) break;
      }
    }
    if (mayHaveChanged) throw asAmbiguous(failure, "an earlier attempt may have been applied");
    throw (
      failure ?? new CremaError("CREMA_UNREACHABLE", "no member of the cluster is known", { retryable: true })
    );
  }

  #members(): readonly NodeId[] {
    const members = this.#parts.members();
    const preferred = this.#preferred;
    if (preferred === null || members[0] === preferred || !members.includes(preferred)) return members;
    return [preferred, ...members.filter((member) => member !== preferred)];
  }

  async #askOne(member: NodeId, method: Method, given: readonly unknown[]): Promise<unknown> {
    const { calls, requestTimeoutMs } = this.#parts;
    // The timeout covers the member's own wait and the round trip.
    const options = { timeoutMs: requestTimeoutMs + waitOf(given) };
    const answer = await calls
      .call(member, KEYSPACES, [method, ...given], options)
      .catch((error: unknown) => {
        throw error instanceof UnsendableValueError ? tooLarge(error) : error;
      });
    this.#preferred = member;
    const { value, shortfall, time } = answer;
    this.observe(time);
    if (shortfall === undefined) return value;
    const answered = shortfall.answered.map((id) => nodeId(id));
    // A member may have counted before it reports a failed read.
    const isRetryable = shortfall.retryable && method !== "add";
    throw new TooFewAnswersError(shortfall.what, answered, shortfall.needed, isRetryable);
  }
}

function isWorthAnotherMember(error: CremaError): boolean {
  return error.code === "CREMA_CLOSED" || (error.retryable && !(error instanceof TooFewAnswersError));
}

/** A call without effect has changed nothing, even if its answer was lost. */
function asUnchanged(error: CremaError): CremaError {
  if (!error.ambiguous) return error;
  return new CremaError(error.code, error.message, { retryable: error.retryable, cause: error });
}

function waitOf(given: readonly unknown[]): number {
  const last = given.at(-1);
  if (typeof last !== "object" || last === null || !("timeoutMs" in last)) return 0;
  return typeof last.timeoutMs === "number" ? last.timeoutMs : 0;
}
