/** The proof in the hello of a client that logs in as a user. It travels only inside TLS, after the node's certificate was verified. */
// @public
import { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";
import type { Proof } from "./handshake-codec.ts";

const LOGIN_SCHEME = 1;
export const USER_BYTES_MAX = 256;
export const PASSWORD_BYTES_MAX = 1_024;
export const LOGIN_TOKEN_BYTES = 16;

/** The credentials of a login, as binary strings. */
export interface LoginProof {
  readonly user: string;
  readonly password: string;
  /** A random value that is the same on all connections of one client. The client's ids derive from it. */
  readonly token: string;
}

export function encodeLogin({ user, password, token }: LoginProof): Proof {
  const writer = new ByteWriter();
  for (const field of [user, password, token]) writer.latin1(field);
  return { scheme: LOGIN_SCHEME, bytes: writer.copy() };
}

/** Decodes the credentials in a proof. Throws `WireError` if it is malformed or has another scheme. */
export function decodeLogin({ scheme, bytes }: Proof): LoginProof {
  if (scheme !== LOGIN_SCHEME) throw new WireError(`expected a login, got proof scheme ${scheme}`, 0);
  const reader = new ByteReader(bytes);
  return {
    user: reader.latin1(USER_BYTES_MAX),
    password: reader.latin1(PASSWORD_BYTES_MAX),
    token: reader.latin1(LOGIN_TOKEN_BYTES),
  };
}
