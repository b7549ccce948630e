/** `k8s:` seeds against a real API server, with the Role of the Helm chart, or against a mock of its list of pods. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { createServer, request } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { openProviders } from "../../../../dist/src/network/discovery/open-providers.js";
import { CremaNode } from "../../../../lib/index.js";
import { folder, formsOneCluster, listed, start, until, usesRealServers } from "./isolated.mjs";

const file = (name) => join(folder, name);
for (const name of ["server", "other"]) {
  const key = `-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout ${name}.key`;
  const line = `req -x509 ${key} -out ${name}.crt -days 2 -subj /CN=${name} -addext subjectAltName=IP:127.0.0.1`;
  execFileSync("openssl", line.split(" "), { cwd: folder, stdio: "ignore" });
}
const cert = readFileSync(file("server.crt"));

const pod = (name, app, phase, podIP, ports = []) => ({
  metadata: { name, labels: { app } },
  spec: { serviceAccountName: "crema-memory", containers: [{ name: "main", image: "none", ports }] },
  status: { phase, podIP },
});
const PODS = [
  ...[1, 2, 3].map((at) => pod(`crema-${at}`, "crema", "Running", `10.8.0.${at}`)),
  pod("dead", "blocked", "Running", "10.8.2.1"),
  pod("pending", "crema", "Pending", undefined),
  pod("failed", "crema", "Failed", "10.8.0.4"),
  ...Array.from({ length: 120 }, (_, at) =>
    pod(`many-${at}`, "many", "Running", `10.8.1.${at + 1}`, [{ name: "cluster", containerPort: 7000 }]),
  ),
];

async function admin(method, path, body) {
  const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
  const headers = { authorization: "Bearer admin", "content-type": type };
  const [response] = await once(
    request({ host: "127.0.0.1", port: 6443, method, path, headers, ca: cert }).end(JSON.stringify(body)),
    "response",
  );
  const answer = await text(response);
  assert.ok(response.statusCode < 300, answer);
  return JSON.parse(answer);
}

/** Installs both kinds of workload, and upgrades one with the optional parts. The server rejects unknown fields. */
function installChart() {
  const chart = fileURLToPath(new URL("../../../../examples/kubernetes/chart", import.meta.url));
  const server = "--kube-apiserver https://127.0.0.1:6443 --kube-token admin --kube-ca-file server.crt".split(
    " ",
  );
  const install = (release, ...values) => {
    const settings = ["--set", ["image.repository=none", ...values].join(",")];
    const options = { cwd: folder, stdio: "pipe", env: { PATH: process.env.PATH, HOME: folder } };
    execFileSync("helm", ["upgrade", "--install", release, chart, ...server, ...settings], options);
  };
  install("crema-memory", "persistence.enabled=false", "networkPolicy.enabled=true");
  install("crema");
  install(
    "crema",
    "replicas=5,tls.secretName=tls,backups.location=s3://backups,backups.credentialsSecretName=s3",
    "networkPolicy.enabled=true,networkPolicy.clients[0].podSelector.matchLabels.app=shop",
    "image.pullSecrets[0]=registry,nodeSelector.pool=cache,tolerations[0].operator=Exists,podAnnotations.a=b,serviceAccountAnnotations.a=b",
    "service.type=NodePort,service.annotations.a=b,commonLabels.a=b,podLabels.c=d,image.pullPolicy=Always",
    "extraEnv[0].name=AWS_REGION,extraVolumes[0].name=acl,extraVolumeMounts[0].name=acl,extraVolumeMounts[0].mountPath=/acl",
  );
  assert.throws(() => install("crema-memory"), /would stop all pods at once/);
}

/** Returns the tokens of a service account that may list pods, and of one that may not. */
async function startApiServer() {
  writeFileSync(file("tokens.csv"), "admin,admin,1,system:masters\n");
  const etcd = "http://127.0.0.1:2379";
  start("etcd", ["--listen-client-urls", etcd, "--advertise-client-urls", etcd]);
  const flags = `--etcd-servers=${etcd} --bind-address=127.0.0.1 --advertise-address=10.8.9.1 --service-cluster-ip-range=10.7.0.0/24
    --tls-cert-file=server.crt --tls-private-key-file=server.key --token-auth-file=tokens.csv --authorization-mode=RBAC
    --service-account-issuer=test --service-account-key-file=other.crt --service-account-signing-key-file=other.key`;
  start("kube-apiserver", flags.split(/\s+/));
  const core = "/api/v1/namespaces/default";
  await until("the API server runs", () => admin("GET", core));
  installChart();
  // With an API server the chart sees that a release is new, and selects its pods by the standard labels.
  const { spec } = await admin("GET", `${core}/services/crema-memory`);
  assert.equal(spec.selector["app.kubernetes.io/instance"], "crema-memory");
  await admin("POST", `${core}/serviceaccounts`, { metadata: { name: "other" } });
  for (const { status, ...rest } of PODS) {
    await admin("POST", `${core}/pods`, rest);
    await admin("PATCH", `${core}/pods/${rest.metadata.name}/status`, { status });
  }
  // A pod on a machine stays terminating until that machine confirms its end.
  await admin("POST", `${core}/pods/dead/binding`, { metadata: { name: "dead" }, target: { name: "off" } });
  await admin("DELETE", `${core}/pods/dead`);
  const token = async (name) =>
    (await admin("POST", `${core}/serviceaccounts/${name}/token`, { spec: {} })).status.token;
  return [await token("crema-memory"), await token("other")];
}

async function startMock() {
  PODS.find(({ metadata }) => metadata.name === "dead").metadata.deletionTimestamp = "2025-01-31T09:15:00Z";
  const server = createServer(
    { cert, key: readFileSync(file("server.key")) },
    ({ url, headers }, response) => {
      const { pathname, searchParams: query } = new URL(url, "https://127.0.0.1");
      const send = (code, body) =>
        response.writeHead(code, { "content-type": "application/json" }).end(JSON.stringify(body));
      if (headers.authorization !== "Bearer allowed" || pathname !== "/api/v1/namespaces/default/pods")
        return send(403, { kind: "Status", message: "pods is forbidden" });
      const found = PODS.filter(
        ({ metadata, status }) =>
          query.get("labelSelector") === `app=${metadata.labels.app}` &&
          query.get("fieldSelector") === `status.phase=${status.phase}`,
      );
      const from = Number(query.get("continue"));
      const to = from + Number(query.get("limit"));
      send(200, {
        kind: "PodList",
        metadata: to < found.length ? { continue: String(to) } : {},
        items: found.slice(from, to),
      });
    },
  );
  await once(server.listen(6443, "127.0.0.1").unref(), "listening");
  return ["allowed", "other"];
}

const seed = (selector) => `k8s:${selector};account=${folder}`;
await assert.rejects(listed(seed("app=crema")), /only in a pod/);
Object.assign(process.env, { KUBERNETES_SERVICE_HOST: "127.0.0.1", KUBERNETES_SERVICE_PORT: "6443" });
await assert.rejects(listed(seed("app=crema")), /automountServiceAccountToken/);
const [allowed, forbidden] = await (usesRealServers ? startApiServer() : startMock());
writeFileSync(file("namespace"), "default");
writeFileSync(file("token"), forbidden);
copyFileSync(file("other.crt"), file("ca.crt"));
await assert.rejects(listed(seed("app=crema")), /certificate/);
copyFileSync(file("server.crt"), file("ca.crt"));
await assert.rejects(listed(seed("app=crema")), /403: pods is forbidden.*Role/);
writeFileSync(file("token"), `${allowed}\n`);
assert.deepEqual(await listed(seed("app=crema;port=1")), ["10.8.0.1:1", "10.8.0.2:1", "10.8.0.3:1"]);
await assert.rejects(listed(seed("app=crema;namespace=kube-system")), /403/);
assert.deepEqual(await listed(seed("app=none")), []);
assert.equal(
  new Set((await listed(seed("app=many"))).filter((address) => address.endsWith(":7000"))).size,
  120,
);
const providers = await openProviders([seed("app=crema"), seed("app=many")], { defer() {} });
const asked = { port: 7946, signal: AbortSignal.timeout(60_000) };
assert.deepEqual(await Promise.all(providers.map((each) => each.hasPending(asked))), [true, false]);
CremaNode.open({ seeds: [seed("app=blocked")], bootstrapExpect: 1, port: 7000, httpPort: 7980 });
await until("/readyz names the remedy", async () =>
  (await (await fetch("http://127.0.0.1:7980/readyz")).text()).includes(
    "kubectl delete pod --force --namespace default dead",
  ),
);
await formsOneCluster(seed("app=crema"), ["10.8.0.1", "10.8.0.2", "10.8.0.3"]);
process.exit(0);
