/** Separates TLS handshakes that failed over credentials from those that failed for another reason. */

/** Errors of OpenSSL that say nothing about keys or certificates. */
const PROTOCOL_ERRORS = /^ERR_SSL_.*(VERSION|PROTOCOL|RECORD|PACKET|LENGTH|UNEXPECTED|DECODE|HTTP|TOO_L)/;

/** Why a handshake ended with `error`. `mistrust` describes rejected credentials. */
export function handshakeFailure(
  error: (Error & { code?: string; reason?: string }) | null,
  mistrust: string,
): string {
  if (error === null) return mistrust;
  const { code = "", reason = error.message } = error;
  // A node without TLS closes the connection too.
  if (code === "ECONNRESET" || code === "EPIPE")
    return `it closed the connection during the TLS handshake: it is stopping or overloaded, or ${mistrust}`;
  const isOtherCause = code === "" || "syscall" in error || PROTOCOL_ERRORS.test(code);
  return isOtherCause ? `the TLS handshake failed: ${reason}` : mistrust;
}
