/**
 * Drives the pure SWIM core with real ports: datagrams in and out, state exchanges and stream pings as calls to an
 * address, one timer for the core's next deadline. It passes on what the core says and decides nothing.
 */

import type { Address } from "../../foundation/base/address.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Random } from "../../foundation/base/random.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import type { Clock, Timer } from "../../foundation/ports/clock.ts";
import { isLiving, type Member, type MemberMeta } from "../../network/swim/member.ts";
import type { StateExchange } from "../../network/swim/messages.ts";
import type { SwimOptions } from "../../network/swim/options.ts";
import type { SwimEvent } from "../../network/swim/output.ts";
import { Swim } from "../../network/swim/swim.ts";
import {
  decodePacket,
  decodeStateExchange,
  encodePacket,
  encodeStateExchange,
} from "../../network/swim-codec/swim-codec.ts";
import { defineCall, defineQuery } from "../../network/transport/call.ts";
import type { Datagrams } from "../../network/transport/network.ts";
import type { Rpc } from "../../network/transport/rpc.ts";

const STATE = wire.mapped(wire.bytes, decodeStateExchange, encodeStateExchange);
const EXCHANGE = defineCall("swim.exchange", {
  request: STATE,
  response: STATE,
  isRepeatable: true,
  timeoutMs: 3_000,
});
const PING = defineQuery("swim.ping", { response: wire.nodeId });

export interface GossipParts {
  readonly meta: MemberMeta;
  readonly options: SwimOptions;
  readonly clock: Clock;
  readonly random: Random;
  readonly datagrams: Datagrams;
  readonly calls: Rpc;
  readonly onEvent: (event: SwimEvent) => void;
  readonly onKeepAlive?: (sender: NodeId) => void;
}

/** Nobody was heard for so long: even of two members one probes the other every second, and is answered. */
const SILENCE_MS = 1_500;
/** More than a cluster has members. */
const SENDERS_MAX = 8_192;

export class Gossip {
  readonly #swim: Swim;
  readonly #options: SwimOptions;
  readonly #clock: Clock;
  readonly #datagrams: Datagrams;
  readonly #calls: Rpc;
  readonly #onEvent: (event: SwimEvent) => void;
  readonly #onKeepAlive: GossipParts["onKeepAlive"];
  #timer: Timer | null = null;
  #timerAtMs = Number.POSITIVE_INFINITY;
  #leaving = false;
  #closed = false;
  /** Calls to the core under way: output is taken once, by the outermost. */
  #depth = 0;
  #heardAtMs = Number.NEGATIVE_INFINITY;
  #heardAgainAtMs = Number.NEGATIVE_INFINITY;
  /** When a datagram of each sender arrived last, in monotonic milliseconds. */
  readonly #heardFrom = new Map<NodeId, number>();
  readonly counters = { datagramsReceived: 0, datagramsSent: 0, datagramsMalformed: 0, exchanges: 0 };

  constructor(parts: GossipParts) {
    this.#options = parts.options;
    this.#clock = parts.clock;
    this.#datagrams = parts.datagrams;
    this.#calls = parts.calls;
    this.#onEvent = parts.onEvent;
    this.#onKeepAlive = parts.onKeepAlive;
    const { meta, options, random } = parts;
    this.#swim = new Swim({ meta, options, random, nowMs: parts.clock.nowMs() });
    this.#datagrams.onMessage = (from, bytes) => this.#receive(from, bytes);
    this.#calls.handle(EXCHANGE, (state, from) =>
      this.#drive(() => this.#swim.receiveState(this.#clock.nowMs(), from.address, state)),
    );
    this.#calls.handle(PING, () => this.#swim.self.id);
    this.#drive(() => {});
  }

  /** @see Swim.trustsRumoursOf */
  set trustsRumoursOf(predicate: (sender: NodeId | null) => boolean) {
    this.#swim.trustsRumoursOf = predicate;
  }

  get self(): Member {
    return this.#swim.self;
  }

  /** When anybody was heard after a silence of all: what this node believed of others until then it learned while it was cut off itself. */
  get heardAgainAtMs(): number {
    return this.#heardAgainAtMs;
  }

  /** When a datagram of `id` arrived last; null when none ever did. */
  heardFromAtMs(id: NodeId): number | null {
    return this.#heardFrom.get(id) ?? null;
  }

  get localHealth(): number {
    return this.#swim.localHealth;
  }

  get swimCounters(): Readonly<Record<string, number>> {
    return { ...this.#swim.counters };
  }

  /** Living members, this one included. */
  get livingCount(): number {
    return this.#swim.livingCount;
  }

  /** Everybody known, this member first; the dead and those that left included. */
  members(): readonly Member[] {
    return this.#swim.members();
  }

  member(id: NodeId): Member | undefined {
    return this.#swim.member(id);
  }

  /** Exchanges state with `seeds` now and again; a later call replaces them. Who says farewell seeks nobody any more. */
  join(seeds: readonly Address[]): void {
    if (!this.#closed && !this.#leaving) this.#drive(() => this.#swim.join(this.#clock.nowMs(), seeds));
  }

  updateMeta(change: Partial<MemberMeta>): void {
    if (this.#closed) return;
    this.#drive(() => this.#swim.updateMeta(this.#clock.nowMs(), { ...this.#swim.self.meta, ...change }));
  }

  broadcast(key: string, payload: Uint8Array, version?: number): void {
    if (!this.#closed) this.#drive(() => this.#swim.broadcast(this.#clock.nowMs(), key, payload, version));
  }

  /** What was broadcast of `key` last, as far as this node has heard; undefined when nothing was. */
  rumour(
    key: string,
  ): { readonly version: number; readonly payload: Uint8Array; readonly origin: NodeId } | undefined {
    return this.#swim.rumour(key);
  }

  /** Asks somebody for everything that gossip has told. @see Swim.catchUp */
  catchUp(): void {
    if (!this.#closed && !this.#leaving) this.#drive(() => this.#swim.catchUp(this.#clock.nowMs()));
  }

  /** @see Swim.exchangeWith */
  exchangeWith(id: NodeId): void {
    if (!this.#closed && !this.#leaving) this.#drive(() => this.#swim.exchangeWith(this.#clock.nowMs(), id));
  }

  /** The link to `id` broke: find out soon whether it lives. */
  probeNow(id: NodeId): void {
    if (!this.#closed) this.#drive(() => this.#swim.probeNow(this.#clock.nowMs(), id));
  }

  /** Looks for `target` at `address`. @see Swim.look */
  look(address: Address, target: NodeId): void {
    if (!this.#closed && !this.#leaving)
      this.#drive(() => this.#swim.look(this.#clock.nowMs(), address, target));
  }

  /** The living member that listens at `address`. */
  livingAt(address: Address): Member | undefined {
    return this.#swim.livingAt(address);
  }

  /** The cluster no longer counts on `id`: dial it no more. */
  forget(id: NodeId): void {
    if (!this.#closed) this.#drive(() => this.#swim.forget(this.#clock.nowMs(), id));
  }

  /** Sends a keep-alive to all living members. It runs no callback, so it is safe while a log entry is applied. @see KeepAlive */
  sendKeepAlive(): void {
    if (this.#closed) return;
    for (const { address } of this.members().slice(1).filter(isLiving)) {
      this.counters.datagramsSent++;
      this.#datagrams.send(address, encodePacket(this.#swim.keepAlivePacket()));
    }
  }

  /** Says farewell; `leave-completed` tells when it has been said often enough. */
  leave(): void {
    this.#leaving = true;
    if (!this.#closed) this.#drive(() => this.#swim.leave(this.#clock.nowMs()));
  }

  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
  }

  #receive(from: Address, bytes: Uint8Array): void {
    if (this.#closed) return;
    this.counters.datagramsReceived++;
    const nowMs = this.#clock.nowMs();
    if (nowMs - this.#heardAtMs >= SILENCE_MS) this.#heardAgainAtMs = nowMs;
    this.#heardAtMs = nowMs;
    try {
      const packet = decodePacket(bytes);
      if (this.#heardFrom.size >= SENDERS_MAX) this.#heardFrom.clear();
      this.#heardFrom.set(packet.sender, nowMs);
      if (packet.messages.length === 0) this.#onKeepAlive?.(packet.sender);
      this.#drive(() => this.#swim.receive(nowMs, from, packet));
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.counters.datagramsMalformed++;
    }
  }

  /** Runs one call of the core, then does what it asks for. */
  #drive<T>(call: () => T): T {
    this.#depth++;
    try {
      return call();
    } finally {
      this.#depth--;
      if (this.#depth === 0) this.#carryOut();
    }
  }

  #carryOut(): void {
    const output = this.#swim.takeOutput();
    for (const { to, packet } of output.datagrams) {
      this.counters.datagramsSent++;
      this.#datagrams.send(to, encodePacket(packet));
    }
    for (const { to, state } of output.exchanges) this.#exchange(to, state);
    for (const { to, target, sequence } of output.streamPings) this.#streamPing(to, target, sequence);
    for (const event of output.events) this.#onEvent(event);
    this.#armTimer();
  }

  #exchange(to: Address, state: StateExchange): void {
    this.counters.exchanges++;
    this.#calls.callAddress(to, EXCHANGE, state).then(
      ({ value }) => this.#exchanged(to, value),
      () => this.#exchangeFailed(to),
    );
  }

  #exchanged(to: Address, state: StateExchange): void {
    if (this.#closed) return;
    this.#drive(() => this.#swim.mergeState(this.#clock.nowMs(), to, state));
  }

  /** The core counts it, reports it and dials again by itself. */
  #exchangeFailed(to: Address): void {
    if (!this.#closed) this.#drive(() => this.#swim.exchangeFailed(this.#clock.nowMs(), to));
  }

  #streamPing(to: Address, target: NodeId, sequence: number): void {
    const answered = (alive: boolean): void => {
      if (!this.#closed) this.#drive(() => this.#swim.streamPingResult(this.#clock.nowMs(), sequence, alive));
    };
    this.#calls.callAddress(to, PING, null, { timeoutMs: this.#options.protocolPeriodMs }).then(
      ({ value }) => answered(value === target),
      () => answered(false),
    );
  }

  #armTimer(): void {
    if (this.#closed) return;
    const atMs = this.#swim.nextDeadlineMs();
    if (this.#timer !== null && this.#timerAtMs === atMs) return;
    this.#timer?.cancel();
    this.#timerAtMs = atMs;
    if (!Number.isFinite(atMs)) {
      this.#timer = null;
      return;
    }
    this.#timer = this.#clock.setTimer(Math.max(0, atMs - this.#clock.nowMs()), () => {
      this.#timer = null;
      if (!this.#closed) this.#drive(() => this.#swim.advance(this.#clock.nowMs()));
    });
  }
}
