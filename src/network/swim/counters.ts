/** Counters for metrics: totals since the start. */
export interface SwimCounters {
  /** Datagrams received and accepted. */
  packetsReceived: number;
  packetsSent: number;
  /** Packets and states of another cluster. */
  foreignIgnored: number;
  /** Claims that were refused: an absurd incarnation, invalid metadata, or a table full of living members. */
  claimsRefused: number;
  /** Claims to the address of a living member, or to ours. */
  addressConflicts: number;
  /** Probes that ended without any ack. */
  probesFailed: number;
  /** How often this member refuted a claim that it is suspect or dead. */
  refutations: number;
  /** Ping requests that were refused because there were too many. */
  relaysRefused: number;
  /** User broadcasts that were refused because there were too many keys. */
  rumoursRefused: number;
  exchangesFailed: number;
  /** How often this member noticed that its process had been paused. */
  pauses: number;
}

export function newSwimCounters(): SwimCounters {
  return {
    packetsReceived: 0,
    packetsSent: 0,
    foreignIgnored: 0,
    claimsRefused: 0,
    addressConflicts: 0,
    probesFailed: 0,
    refutations: 0,
    relaysRefused: 0,
    rumoursRefused: 0,
    exchangesFailed: 0,
    pauses: 0,
  };
}
