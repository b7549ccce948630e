/**
 * The one line that says: every door is open, and the node serves as a member of its cluster. It is printed when the node is ready for the first time.
 * Programs that start nodes wait for it; under `--log-format json` it carries `nodeId`, `clusterId`, `cluster`,
 * `resp` and `http`, `https: true` if that port uses TLS, and `sentinel` if that port is open.
 * A read replica gives `replicaOf`, its source's cluster id, for the first three.
 */
export const READY_MESSAGE = "crema-node ready";
