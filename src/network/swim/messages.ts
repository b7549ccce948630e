/**
 * The messages between members. A datagram carries several; a state exchange goes over a stream. The
 * broadcast queue spreads claims (alive, suspect, dead, left) to everybody; the other messages are for one or
 * two members.
 */
import type { Address } from "../../foundation/base/address.ts";
import type { ClusterId, NodeId } from "../../foundation/base/ids.ts";
import type { MemberMeta, MemberState } from "./member.ts";

/** Asks whether `target` lives. Another process at its address answers with its own id. @see SWIM §4.1 */
export interface Ping {
  readonly type: "ping";
  readonly sequence: number;
  readonly target: NodeId;
}

/**
 * Asks for a ping to `target`. Its ack is forwarded; if it is late, a nack is sent. @see SWIM §4.1 @see
 * Lifeguard §IV-A
 */
export interface PingRequest {
  readonly type: "ping-request";
  readonly sequence: number;
  readonly target: NodeId;
  readonly address: Address;
}

/** `member` answered the ping, or the ping request, with this sequence number. */
export interface Ack {
  readonly type: "ack";
  readonly sequence: number;
  readonly member: NodeId;
}

/** The sender is well, but the target of the ping request has not answered in time. @see Lifeguard §IV-A */
export interface Nack {
  readonly type: "nack";
  readonly sequence: number;
}

/** `meta.id` says that it lives. Overrides all claims with a lower incarnation. @see SWIM §4.2 */
export interface AliveClaim {
  readonly type: "alive";
  readonly incarnation: number;
  readonly meta: MemberMeta;
}

/**
 * `accuser` got no answer from `member`. Overrides alive with the same or a lower incarnation. @see SWIM §4.2
 */
export interface SuspectClaim {
  readonly type: "suspect";
  readonly member: NodeId;
  readonly incarnation: number;
  readonly accuser: NodeId;
}

/** `unreachable`: a suspicion ran out. `replaced`: another process now uses its address. */
export type DeathReason = "unreachable" | "replaced";

/** `member` is gone. Overrides alive and suspect with the same or a lower incarnation. @see SWIM §4.2 */
export interface DeadClaim {
  readonly type: "dead";
  readonly member: NodeId;
  readonly incarnation: number;
  readonly accuser: NodeId;
  readonly reason: DeathReason;
}

/** `member` itself said that it leaves. Overrides everything with the same or a lower incarnation. */
export interface LeftClaim {
  readonly type: "left";
  readonly member: NodeId;
  readonly incarnation: number;
}

/** A user's broadcast. For each key the highest version wins on all members. */
export interface Rumour {
  readonly type: "rumour";
  /** One code unit per byte, 1 .. `RUMOUR_KEY_BYTES_MAX`. */
  readonly key: string;
  readonly version: number;
  readonly origin: NodeId;
  /** At most `RUMOUR_PAYLOAD_BYTES_MAX` bytes. Never changed after it was passed in. */
  readonly payload: Uint8Array;
}

/** What is spread about a member. */
export type Claim = AliveClaim | SuspectClaim | DeadClaim | LeftClaim;

export type SwimMessage = Ping | PingRequest | Ack | Nack | Claim | Rumour;

/** One datagram. */
export interface SwimPacket {
  readonly sender: NodeId;
  /** The sender's cluster; null while it has none. */
  readonly clusterId: ClusterId | null;
  readonly messages: readonly SwimMessage[];
}

/** One member in a state exchange. */
export interface MemberRecord {
  readonly meta: MemberMeta;
  readonly state: MemberState;
  readonly incarnation: number;
}

/** Everything the sender knows, itself first. Joiners need it, and it repairs lost gossip. */
export interface StateExchange {
  readonly sender: NodeId;
  readonly clusterId: ClusterId | null;
  readonly members: readonly MemberRecord[];
  readonly rumours: readonly Rumour[];
}
