/**
 * The first frames of every connection between nodes: a hello from the side that connects, then a welcome or
 * refusal. All versions share the layout of these three. So fields are only added at the end, and readers
 * ignore what follows the fields that they know.
 */
// @public
import type { Address } from "../../../foundation/base/address.ts";
import { type BootNonce, bootNonce, type ClusterId, type NodeId } from "../../../foundation/base/ids.ts";
import type { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import type { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";

/** "CRMA". */
const MAGIC = 0x4352_4d41;
/** Frames before the end of the handshake are limited to this. */
export const HANDSHAKE_FRAME_BYTES_MAX = 2_048;
const HOST_BYTES_MAX = 255;
const PROOF_BYTES_MAX = 1_536;
const CODE_BYTES_MAX = 64;
const MESSAGE_BYTES_MAX = 1_024;
const RELEASE_BYTES_MAX = 64;
const TIMELINE_BYTES_MIN = 9;

/**
 * What a connection is for. `link`: the permanent connection of two members; `call`: one question, perhaps
 * between strangers; `bulk`: one large stream; `client`: the permanent connection of a program that uses the cache and is no member.
 * `relay`: one hop of a tunnel between members.
 */
export type Purpose = "link" | "call" | "bulk" | "client" | "relay";
const PURPOSES: readonly Purpose[] = ["link", "call", "bulk", "client", "relay"];

/** A line of a cluster's history, named by the forced recovery that began it. @see cluster/recovery/timeline.ts */
export interface Timeline {
  /** By the coordinator's wall clock, in whole milliseconds, and later than every earlier recovery of the same line. */
  readonly beganAtMs: number;
  /** 16 random hexadecimal digits. */
  readonly id: string;
}

/** Who an end of a connection is. */
export interface Identity {
  readonly node: NodeId;
  readonly boot: BootNonce;
  /** null before this node belongs to a cluster. */
  readonly clusterId: ClusterId | null;
  /** The address that others use to reach this node. */
  readonly address: Address;
  /** An optional trailing field of a hello or welcome. Absent if the node knows of no forced recovery. */
  readonly timeline?: Timeline;
}

/** How a side authenticates. Scheme 0: not in this frame. Scheme 1: as a user, see `login-codec.ts`. */
export interface Proof {
  /** 0 .. 255. */
  readonly scheme: number;
  /** At most 1,536 bytes. */
  readonly bytes: Uint8Array;
}

export const NO_PROOF: Proof = Object.freeze({ scheme: 0, bytes: new Uint8Array(0) });

export interface Hello {
  /** Oldest and newest cluster version that the connecting program speaks. @see base/cluster-version.ts */
  readonly protocolMin: number;
  readonly protocolMax: number;
  readonly purpose: Purpose;
  readonly identity: Identity;
  readonly proof: Proof;
  /**
   * The node that the connecting side looks for; null: any. Another node refuses the connection, and ignores
   * it otherwise.
   */
  readonly expected: NodeId | null;
  /** The release of the connecting program, for people. An optional trailing field; empty if absent. */
  readonly release: string;
}

export interface Welcome {
  /** The newest cluster version that both programs speak. */
  readonly protocol: number;
  readonly identity: Identity;
  readonly proof: Proof;
  /** As in {@link Hello}. */
  readonly release: string;
}

export interface Refusal {
  /** One of the error codes of `base/errors.ts`, or a newer one. */
  readonly code: string;
  /** For people. */
  readonly message: string;
  /** The refusing node, so that the caller learns whom it met. */
  readonly identity: Identity;
}

export function writeHello(writer: ByteWriter, hello: Hello): void {
  writer.u32(MAGIC);
  writer.u16(hello.protocolMin);
  writer.u16(hello.protocolMax);
  writer.u8(PURPOSES.indexOf(hello.purpose));
  writeIdentity(writer, hello.identity);
  writeProof(writer, hello.proof);
  writer.bool(hello.expected !== null);
  if (hello.expected !== null) writer.nodeId(hello.expected);
  writer.latin1(hello.release.slice(0, RELEASE_BYTES_MAX));
  if (hello.identity.timeline !== undefined) writeTimeline(writer, hello.identity.timeline);
}

/** Throws {@link WireError} for anything that is not a hello. */
export function readHello(reader: ByteReader): Hello {
  readMagic(reader);
  const protocolMin = reader.u16();
  const protocolMax = reader.u16();
  const purpose = PURPOSES[reader.u8()];
  if (purpose === undefined) throw new WireError("unknown purpose", reader.offset - 1);
  return withTimeline(reader, {
    protocolMin,
    protocolMax,
    purpose,
    identity: readIdentity(reader),
    proof: readProof(reader),
    expected: reader.bool() ? reader.nodeId() : null,
    release: readRelease(reader),
  });
}

export function writeWelcome(writer: ByteWriter, welcome: Welcome): void {
  writer.u32(MAGIC);
  writer.u16(welcome.protocol);
  writeIdentity(writer, welcome.identity);
  writeProof(writer, welcome.proof);
  writer.latin1(welcome.release.slice(0, RELEASE_BYTES_MAX));
  if (welcome.identity.timeline !== undefined) writeTimeline(writer, welcome.identity.timeline);
}

/** Throws {@link WireError} for anything that is not a welcome. */
export function readWelcome(reader: ByteReader): Welcome {
  readMagic(reader);
  return withTimeline(reader, {
    protocol: reader.u16(),
    identity: readIdentity(reader),
    proof: readProof(reader),
    release: readRelease(reader),
  });
}

export function writeRefusal(writer: ByteWriter, refusal: Refusal): void {
  writer.u32(MAGIC);
  writer.latin1(refusal.code);
  writer.utf8(refusal.message.slice(0, MESSAGE_BYTES_MAX / 4));
  writeIdentity(writer, refusal.identity);
}

/** Throws {@link WireError} for anything that is not a refusal. */
export function readRefusal(reader: ByteReader): Refusal {
  readMagic(reader);
  return {
    code: reader.latin1(CODE_BYTES_MAX),
    message: reader.utf8(MESSAGE_BYTES_MAX),
    identity: readIdentity(reader),
  };
}

export function writeTimeline(writer: ByteWriter, { beganAtMs, id }: Timeline): void {
  writer.varint(beganAtMs);
  writer.hex64(bootNonce(id));
}

export function readTimeline(reader: ByteReader): Timeline {
  return { beganAtMs: reader.varint(), id: reader.bootNonce() };
}

function withTimeline<Frame extends Hello | Welcome>(reader: ByteReader, frame: Frame): Frame {
  if (reader.remaining < TIMELINE_BYTES_MIN) return frame;
  return { ...frame, identity: { ...frame.identity, timeline: readTimeline(reader) } };
}

function writeIdentity(writer: ByteWriter, identity: Identity): void {
  writer.nodeId(identity.node);
  writer.hex64(identity.boot);
  writer.bool(identity.clusterId !== null);
  if (identity.clusterId !== null) writer.hex64(identity.clusterId);
  writer.utf8(identity.address.host);
  writer.u16(identity.address.port);
}

function readIdentity(reader: ByteReader): Identity {
  return {
    node: reader.nodeId(),
    boot: reader.bootNonce(),
    clusterId: reader.bool() ? reader.clusterId() : null,
    address: { host: reader.utf8(HOST_BYTES_MAX), port: reader.u16() },
  };
}

function writeProof(writer: ByteWriter, proof: Proof): void {
  writer.u8(proof.scheme);
  writer.bytes(proof.bytes);
}

function readProof(reader: ByteReader): Proof {
  return { scheme: reader.u8(), bytes: new Uint8Array(reader.bytes(PROOF_BYTES_MAX)) };
}

function readRelease(reader: ByteReader): string {
  return reader.remaining === 0 ? "" : reader.latin1(RELEASE_BYTES_MAX);
}

function readMagic(reader: ByteReader): void {
  if (reader.u32() !== MAGIC) throw new WireError("not a Crema node", 0);
}
