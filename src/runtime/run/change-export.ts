/** Opens the TCP export of the change stream, in the modes that the options ask for. */
import { readFile } from "node:fs/promises";
import type { Users } from "../../execution/access/users.ts";
import type { Address } from "../../foundation/base/address.ts";
import type { CloseStack } from "../../foundation/base/close-stack.ts";
import { collectorOf } from "../../foundation/config/export-options.ts";
import type { NodeOptions } from "../../foundation/config/options.ts";
import type { RequestNotes } from "../../foundation/logging/request-log.ts";
import type { AdminApi } from "../../servers/admin/admin-api.ts";
import { ExportAccess } from "../../servers/export/export-access.ts";
import { ExportListener } from "../../servers/export/export-listener.ts";
import { ExportPusher, type PusherDeps } from "../../servers/export/export-pusher.ts";
import type { SharedListen } from "../../servers/redis/listen.ts";
import { lineLogger } from "../../servers/redis/logger.ts";
import { CertificateFiles } from "./certificate-files.ts";
import type { NodeLog } from "./node-log.ts";

export interface ChangeExportDeps {
  readonly options: NodeOptions;
  readonly admin: AdminApi;
  readonly users: Users;
  /** Resolves when `users` holds those of the cluster. */
  readonly usersKnown: Promise<void>;
  readonly requests: RequestNotes;
  readonly lock: PusherDeps["lock"];
  readonly isClusterStopping: PusherDeps["isClusterStopping"];
  readonly onPusher: (pusher: ExportPusher) => void;
  readonly listen?: SharedListen;
  readonly log: NodeLog;
  readonly resources: CloseStack;
}

/** Starts the export. Resolves with the address for subscribers, or null if no port is configured. */
export async function openChangeExport(deps: ChangeExportDeps): Promise<Address | null> {
  const { options, admin, users, usersKnown, requests, lock, isClusterStopping, log, resources } = deps;
  const {
    host,
    changesPort: port,
    changesToken: token,
    changesTlsCert: cert,
    changesTlsKey: key,
    changesTlsCa: ca,
  } = options;
  const shared = {
    admin,
    access: new ExportAccess(users, usersKnown, token, options.changesUser),
    logger: lineLogger(log),
  };
  const certificate = resources.add(await CertificateFiles.open({ cert, key, ca }, log));
  const collector = collectorOf(options.changesTo);
  if (collector !== null) {
    const tlsOptions = async () => ({
      ...(certificate && { cert: certificate.current.cert, key: certificate.current.key }),
      ...(ca === null ? {} : { ca: await readFile(ca) }),
    });
    deps.onPusher(
      resources.add(new ExportPusher({ ...shared, collector, token, lock, isClusterStopping, tlsOptions })),
    );
  }
  if (port === null) return null;
  const onRefused = (describe: () => string): void => requests.notLetIn(describe);
  const listener = resources.add(new ExportListener({ ...shared, onRefused }, certificate?.current ?? null));
  certificate?.onChange(() => listener.renewCertificate(certificate.current));
  const address = await listener.listen({ host, port }, deps.listen);
  log("info", `the change stream is exported on port ${address.port}`);
  return address;
}
