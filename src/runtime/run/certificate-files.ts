/** A certificate as its files say: whoever renews one does not have to restart the node. */
import { X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";
import { assert } from "../../foundation/base/assert.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { RespServer } from "../../servers/redis/resp-server.ts";
import type { TlsCertificate } from "../../servers/redis/resp-tls.ts";
import { FollowedFiles, warnIfOthersRead } from "./followed-files.ts";
import type { NodeLog } from "./node-log.ts";

/** Paths. */
export interface CertificatePaths {
  readonly cert: string | null;
  readonly key: string | null;
  readonly ca: string | null;
}

export class CertificateFiles {
  #current: TlsCertificate | null = null;
  #files: FollowedFiles | null = null;
  readonly #listeners = new Set<() => void>();

  private constructor() {}

  /** null when no certificate is named. Rejects with CREMA_CERTIFICATE_INVALID. */
  static async open({ cert, key, ca }: CertificatePaths, log: NodeLog): Promise<CertificateFiles | null> {
    if (cert === null || key === null) return null;
    const certificate = new CertificateFiles();
    const paths = [cert, key, ...(ca === null ? [] : [ca])];
    try {
      certificate.#files = await FollowedFiles.open(paths, (contents) => certificate.#take(contents), log);
      await warnIfOthersRead(key, log);
    } catch (error) {
      certificate.close();
      const reason = error instanceof Error ? error.message : String(error);
      throw new CremaError("CREMA_CERTIFICATE_INVALID", `${paths.join(", ")}: ${reason}`, { cause: error });
    }
    return certificate;
  }

  get current(): TlsCertificate {
    assert(this.#current !== null, "a certificate is read when its files are open");
    return this.#current;
  }

  /** `server`, which was opened with the current one, gets each new one. */
  follow(server: Pick<RespServer, "renewCertificate">): void {
    this.onChange(() => server.renewCertificate(this.current));
    server.renewCertificate(this.current);
  }

  /** Calls `listener` after each renewal, until the returned function is called. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  close(): void {
    this.#files?.close();
  }

  #take([cert, key, ca]: readonly Buffer[]): void {
    assert(cert !== undefined && key !== undefined, "both files were read");
    // Throws when they do not belong together, as they do not while one of them is already replaced.
    createSecureContext({ cert, key, ...(ca === undefined ? {} : { ca }) });
    // It takes any text for authorities, and no client would ever get in.
    if (ca !== undefined) new X509Certificate(ca);
    this.#current = { cert, key, ca: ca ?? null };
    for (const listener of this.#listeners) listener();
  }
}
