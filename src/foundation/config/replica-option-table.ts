/** The options that make a process a read replica. They are part of `option-table.ts`. */
import { addresses, duration, file, prefixes, text } from "./option-kinds.ts";

export const REPLICA_OPTIONS = Object.freeze({
  /**
   * Cluster addresses or seed providers of the cluster that a read replica copies. Only for `CremaReplica.open`.
   * @see docs/guides/read-replicas.md
   */
  replicaOf: addresses({
    flag: "replica-of",
    group: "replica",
    scope: "machine",
    meaning: "run as a read replica of this node's cluster; as --seed",
  }),
  /** A read replica holds only keys that begin with one of these, in all databases. Empty: all keys. */
  replicaPrefixes: prefixes({
    flag: "replica-prefix",
    group: "replica",
    scope: "machine",
    meaning: "hold only keys with this prefix; repeatable",
    defaultText: "all keys",
  }),
  /** A read replica refuses reads while it is further behind than this, in milliseconds; 0 = never. */
  replicaMaxLagMs: duration(30_000, [100, 30 * 86_400_000], {
    flag: "replica-max-lag",
    group: "replica",
    scope: "machine",
    meaning: "refuse reads while the replica is further behind; 0 = never",
    zeroIsNone: true,
  }),
  /** The user that a read replica logs in as. If empty, `default`. */
  replicaUser: text(256, {
    flag: "replica-user",
    group: "replica",
    scope: "machine",
    meaning: "log in to the source as this user",
    placeholder: "name",
    defaultText: "default",
  }),
  /** The password of `replicaUser`. If empty, a read replica presents the cluster secret instead. */
  replicaPassword: text(1_024, {
    flag: "replica-password",
    group: "replica",
    scope: "machine",
    meaning: "password of that user; without it the secret is used",
    placeholder: "text",
    isSecret: true,
  }),
  /** PEM certificates of the CAs that signed the `serverCert` of the source's nodes. null: the CAs of Node.js. */
  replicaServerCa: file({
    flag: "replica-server-ca",
    group: "replica",
    scope: "machine",
    meaning: "CAs that signed the source's --server-cert",
  }),
  /** The name that the certificates of the source's nodes must have. If empty, their addresses. */
  replicaServerName: text(255, {
    flag: "replica-server-name",
    group: "replica",
    scope: "machine",
    meaning: "name that those certificates must have",
    placeholder: "name",
    defaultText: "each node's address",
  }),
});
