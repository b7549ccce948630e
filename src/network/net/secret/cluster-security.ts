/**
 * Everything that a cluster address needs to keep to those who know the secret. Loaded only where there is one.
 */
import type { Datagrams } from "../../transport/network.ts";
import { CertifiedLinks, type LinkCertificates } from "./certified-links.ts";
import { ClusterSecret, type SecretLog } from "./cluster-secret.ts";
import { KeyedLinks } from "./keyed-links.ts";
import { SealedDatagrams } from "./sealed-datagrams.ts";
import type { SecureLinks } from "./secure-links.ts";

export class ClusterSecurity {
  readonly secret: ClusterSecret;
  readonly links: SecureLinks;

  /** `certificate`: of this node; null: links go by the secret, too. Throws `TypeError` if `text` is no secret. */
  constructor(text: Uint8Array | string, log: SecretLog, certificate: LinkCertificates | null = null) {
    this.secret = new ClusterSecret(text, log);
    this.links =
      certificate === null ? new KeyedLinks(this.secret) : new CertifiedLinks(this.secret, certificate);
  }

  seal(datagrams: Datagrams): Datagrams {
    return new SealedDatagrams(datagrams, this.secret);
  }
}
