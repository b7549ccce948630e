/**
 * An authority of a test, and certificates that it signs.
 */
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";

const NEW_KEY = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"];

export interface CertificateFiles {
  readonly cert: string;
  readonly key: string;
}

export class Authority {
  /** Its own certificate. */
  readonly cert: string;
  readonly #folder: string;
  readonly #key: string;

  constructor(folder: string, name: string) {
    this.#folder = folder;
    this.cert = join(folder, `${name}.pem`);
    this.#key = join(folder, `${name}.key`);
    openssl(
      "req",
      "-x509",
      ...NEW_KEY,
      "-days",
      "2",
      "-subj",
      `/CN=${name}`,
      "-keyout",
      this.#key,
      "-out",
      this.cert,
    );
  }

  /** `altNames`: such as `DNS:cache.test,IP:127.0.0.1`. */
  sign(name: string, altNames?: string): CertificateFiles {
    const [cert, key, request] = ["pem", "key", "csr"].map((end) => join(this.#folder, `${name}.${end}`)) as [
      string,
      string,
      string,
    ];
    openssl("req", ...NEW_KEY, "-subj", `/CN=${name}`, "-keyout", key, "-out", request);
    const by = ["-CA", this.cert, "-CAkey", this.#key, "-CAcreateserial"];
    if (altNames !== undefined) {
      writeFileSync(`${request}.ext`, `subjectAltName=${altNames}\n`);
      by.push("-extfile", `${request}.ext`);
    }
    openssl("x509", "-req", "-in", request, ...by, "-days", "2", "-out", cert);
    return { cert, key };
  }
}

function openssl(...argv: readonly string[]): void {
  execFileSync("openssl", argv, { stdio: "pipe" });
}
