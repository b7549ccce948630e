/** The options of the change stream's TCP export. They are part of the table in `option-table.ts`. */
import { type Address, parseAddress } from "../../foundation/base/address.ts";
import { doorPort, file, text } from "./option-kinds.ts";

export const EXPORT_OPTIONS = Object.freeze({
  /** Port on which subscribers get the change stream: 0 = any free port, null = disabled. */
  changesPort: doorPort({
    flag: "changes-port",
    group: "listening",
    scope: "machine",
    meaning: "port for subscribers of the change stream; 0 = any free port",
  }),
  /** A collector to which one node at a time pushes the change stream: `tcp://host:port` or `tls://host:port`. */
  changesTo: text(300, {
    flag: "changes-to",
    group: "listening",
    scope: "machine",
    meaning: "push the change stream to tcp://host:port or tls://host:port",
    placeholder: "url",
  }),
  /** A token that subscribers of `changesPort` may give instead of a password, and that is sent to the collector. */
  changesToken: text(1_024, {
    flag: "changes-token",
    group: "security",
    scope: "machine",
    meaning: "token for subscribers of the change stream, and for its collector",
    placeholder: "text",
    isSecret: true,
  }),
  /** The user whose ACL rules apply to the collector, and to subscribers with the token. If empty, they get all keys. */
  changesUser: text(256, {
    flag: "changes-user",
    group: "security",
    scope: "machine",
    meaning: "user whose rules apply to the collector and to the token",
    placeholder: "name",
  }),
  /** PEM certificate chain. It enables TLS on `changesPort`, and is shown to a collector that uses TLS. */
  changesTlsCert: file({
    flag: "changes-tls-cert",
    group: "security",
    scope: "machine",
    meaning: "certificate that enables TLS for subscribers, and is shown to the collector",
  }),
  /** PEM private key of `changesTlsCert`. */
  changesTlsKey: file({
    flag: "changes-tls-key",
    group: "security",
    scope: "machine",
    meaning: "private key of that certificate",
  }),
  /** PEM certificates of CAs, which must have signed those of the subscribers and of the collector. Default for the collector: the system's. */
  changesTlsCa: file({
    flag: "changes-tls-ca",
    group: "security",
    scope: "machine",
    meaning: "require certificates of subscribers and the collector signed by these CAs",
  }),
});

export interface Collector extends Address {
  readonly usesTls: boolean;
}

/** Parses the URL of `changesTo`. Returns null if it is empty, and throws `TypeError` if it is invalid. */
export function collectorOf(url: string): Collector | null {
  if (url === "") return null;
  const [, scheme, rest = ""] = /^(tcp|tls):\/\/(.+:\d+)$/.exec(url) ?? [];
  const address = parseAddress(rest, 0);
  if (address === null || address.port === 0)
    throw new TypeError("option changesTo must be tcp://host:port or tls://host:port");
  return { ...address, usesTls: scheme === "tls" };
}

/** Throws `TypeError` for an invalid `changesTo`, and for TLS options that are incomplete or would have no effect. */
export function checkExportOptions(options: {
  readonly changesPort: number | null;
  readonly changesTo: string;
  readonly changesTlsCert: string | null;
  readonly changesTlsKey: string | null;
  readonly changesTlsCa: string | null;
}): void {
  const { changesPort, changesTlsCert: cert, changesTlsKey: key, changesTlsCa: ca } = options;
  const collector = collectorOf(options.changesTo);
  if ((cert === null) !== (key === null))
    throw new TypeError("options changesTlsCert and changesTlsKey must be set together");
  if (changesPort !== null && ca !== null && cert === null)
    throw new TypeError("option changesTlsCa needs changesTlsCert: certificates of subscribers require TLS");
  if (changesPort === null && (cert ?? ca) !== null && collector?.usesTls !== true)
    throw new TypeError("options changesTlsCert and changesTlsCa need changesPort, or changesTo with tls://");
}
