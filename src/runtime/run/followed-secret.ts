/**
 * The secret that the options of a node name, followed in its file.
 */
import { assert } from "../../foundation/base/assert.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { NodeOptions } from "../../foundation/config/options.ts";
import type { LinkCertificate } from "../../network/net/secret/certified-links.ts";
import { ClusterSecurity } from "../../network/net/secret/cluster-security.ts";
import { requirePreSharedKeys } from "../../network/net/secret/psk-support.ts";
import { CertificateFiles } from "./certificate-files.ts";
import { FollowedFiles, warnIfOthersRead } from "./followed-files.ts";
import type { NodeLog } from "./node-log.ts";

/** Where the secret is, and the certificate, if links go by one. */
export type SecretOptions = Pick<NodeOptions, "secret" | "secretFile" | "tlsCert" | "tlsKey" | "tlsCa">;

export class FollowedSecret {
  readonly security: ClusterSecurity;
  readonly #certificate: CertificateFiles | null;
  #file: FollowedFiles | null = null;

  private constructor(text: Uint8Array | string, log: NodeLog, certificate: CertificateFiles | null) {
    this.security = new ClusterSecurity(
      text,
      log,
      certificate && {
        current: () => linkCertificate(certificate),
        onChange: (listener) => certificate.onChange(listener),
      },
    );
    this.#certificate = certificate;
  }

  /** Of the text, or else of the file. Rejects with CREMA_SECRET_INVALID or CREMA_CERTIFICATE_INVALID. */
  static async open(
    { secret: text, secretFile: path, tlsCert, tlsKey, tlsCa }: SecretOptions,
    log: NodeLog,
  ): Promise<FollowedSecret> {
    const certificate = await CertificateFiles.open({ cert: tlsCert, key: tlsKey, ca: tlsCa }, log);
    try {
      if (certificate === null) await requirePreSharedKeys();
      if (text !== "" || path === null) return new FollowedSecret(text, log, certificate);
      return await FollowedSecret.#follow(path, log, certificate);
    } catch (error) {
      certificate?.close();
      throw new CremaError("CREMA_SECRET_INVALID", reasonOf(error), { cause: error });
    }
  }

  static async #follow(
    path: string,
    log: NodeLog,
    certificate: CertificateFiles | null,
  ): Promise<FollowedSecret> {
    const lives: FollowedSecret[] = [];
    const take = ([content = Buffer.alloc(0)]: readonly Buffer[]): void => {
      const [followed] = lives;
      try {
        if (followed === undefined) lives.push(new FollowedSecret(content, log, certificate));
        else followed.security.secret.change(content);
      } catch (error) {
        throw new Error(`${path}: ${reasonOf(error)}`, { cause: error });
      }
    };
    const file = await FollowedFiles.open([path], take, log);
    const [followed] = lives;
    assert(followed !== undefined, "what was taken is there");
    followed.#file = file;
    await warnIfOthersRead(path, log);
    return followed;
  }

  close(): void {
    this.#file?.close();
    this.#certificate?.close();
  }
}

function linkCertificate({ current: { cert, key, ca } }: CertificateFiles): LinkCertificate {
  assert(ca !== null, "the options of a certificate for links name who signed it");
  return { cert, key, ca };
}

function reasonOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
