/** Nodes in this process that have a secret, a server certificate and users, on real sockets. */

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { request } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { Redis } from "ioredis";
import { CremaClient } from "../../../src/crema-client.ts";
import { formatAddress } from "../../../src/foundation/base/address.ts";
import { RunningNode } from "../../../src/runtime/run/running-node.ts";
import { Authority } from "../../support/certificates.ts";

export const SECRET = "0123456789abcdef".repeat(4);
const USERS = `
user default on >root ~* &* +@all
user app on >app's ~app:* ~lock:app:* ~rate:app:* ~tag:app:* ~tag-mark:app:* ~seen/app:* %R~shared:* +@read +@write -@dangerous
user other on >other's ~other:* ~lock:other:* ~seen/other:* +@read +@write
user reader on >reader's ~app:* +get
`;

export class LoginCluster {
  readonly folder = mkdtempSync(join(tmpdir(), "crema-logins-"));
  readonly authority = new Authority(this.folder, "authority");
  readonly certificate = this.authority.sign("server", "DNS:cache.test");
  readonly nodes: RunningNode[] = [];
  /** Warnings and errors of all nodes. */
  readonly lines: string[] = [];
  readonly #clients: { close(): Promise<void> }[] = [];

  async add(options = {}): Promise<RunningNode> {
    const aclFile = join(this.folder, "users.acl");
    writeFileSync(aclFile, USERS, { mode: 0o600 });
    const { cert: serverCert, key: serverKey } = this.certificate;
    const given = {
      port: 0,
      respPort: 0,
      shards: 6,
      secret: SECRET,
      aclFile,
      serverCert,
      serverKey,
      seeds: this.addresses.slice(-1),
    };
    const onLog = (level: string, message: string) => {
      if (level === "warn" || level === "error") this.lines.push(`${level}: ${message}`);
    };
    const node = await RunningNode.open({ ...given, ...options }, { onLog });
    this.nodes.push(node);
    return node;
  }

  get addresses(): string[] {
    return this.nodes.map(({ node }) => formatAddress(node.address));
  }

  optionsOf(user: string) {
    const password = user === "default" ? "root" : `${user}'s`;
    return {
      nodes: this.addresses.slice(0, 1),
      user,
      password,
      serverCa: this.authority.cert,
      serverName: "cache.test",
    };
  }

  async connect(user: string, options = {}): Promise<CremaClient> {
    return this.keep(await CremaClient.connect({ ...this.optionsOf(user), ...options }));
  }

  keep<Client extends { close(): Promise<void> }>(client: Client): Client {
    this.#clients.push(client);
    return client;
  }

  /** Runs an ACL command on every node. */
  async acl(...args: string[]): Promise<void> {
    for (const { servers } of this.nodes) {
      const redis = new Redis({ host: "127.0.0.1", port: servers.respAddress.port, password: "root" });
      await redis.call("ACL", ...args).finally(() => redis.disconnect());
    }
  }

  /** Sends a request to the HTTP port of `node`. */
  https({ servers }: RunningNode, options: object, body?: string): Promise<{ status: number; text: string }> {
    const tls = { ca: readFileSync(this.authority.cert), servername: "cache.test", agent: false };
    const headers = { "content-type": "application/json" };
    return new Promise((resolve, reject) =>
      request(
        { host: "127.0.0.1", port: servers.httpAddress.port, headers, ...tls, ...options },
        async (response) => resolve({ status: response.statusCode, text: await text(response) }),
      )
        .on("error", reject)
        .end(body),
    );
  }

  async stop(node: RunningNode): Promise<void> {
    this.nodes.splice(this.nodes.indexOf(node), 1);
    await node.shutdown.close();
  }

  async close(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()));
    await Promise.all([...this.nodes].map((node) => this.stop(node)));
    rmSync(this.folder, { recursive: true });
  }
}
