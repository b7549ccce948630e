/** A Kubernetes cluster of real programs. Only its DNS server and its volumes, which are folders that every machine can mount, are imitated. */
import { createSocket } from "node:dgram";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { request } from "node:https";
import { text } from "node:stream/consumers";
import packet from "dns-packet";
import { addressOf, boot, MACHINES, SITE_ADDRESS, sh, start, until } from "./site.mjs";

const SERVER = `https://${SITE_ADDRESS}:6443`;
const CONFIG = `${process.env.HOME}/.kube/config`;
const VOLUMES = 12;
const NAME_ERROR = 3;

/** Reads an object or a list from the API server. Resolves with null if it does not exist. */
export function get(path) {
  return new Promise((resolve, reject) => {
    const options = { ca: readFileSync("api.crt"), headers: { authorization: "Bearer admin" } };
    const onResponse = (response) =>
      text(response)
        .then((body) => {
          if (response.statusCode === 404) return null;
          if (response.statusCode !== 200) throw new Error(body);
          return JSON.parse(body);
        })
        .then(resolve, reject);
    request(SERVER + path, options, onResponse)
      .on("error", reject)
      .end();
  });
}

/** Resolves with the machines, by their names, once all are ready. */
export async function startCluster() {
  await sh(`
    bash ${import.meta.dirname}/mount-cgroups
    echo 1 >/proc/sys/net/ipv4/ip_forward
    ip route add 10.96.0.0/16 dev lan
    /usr/bin/openssl req -x509 -newkey rsa:2048 -nodes -keyout api.key -out api.crt -subj /CN=lab \
      -addext subjectAltName=IP:${SITE_ADDRESS},IP:10.96.0.1
    echo admin,admin,1,system:masters >tokens
    kubectl config set-cluster lab --server ${SERVER} --certificate-authority api.crt --embed-certs
    kubectl config set-credentials admin --token admin
    kubectl config set-context lab --cluster lab --user admin
    kubectl config use-context lab`);
  server(`etcd --data-dir /run/etcd --unsafe-no-fsync`);
  server(`kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address ${SITE_ADDRESS}
    --tls-cert-file api.crt --tls-private-key-file api.key --token-auth-file tokens --authorization-mode RBAC
    --service-account-key-file api.key --service-account-signing-key-file api.key --service-account-issuer lab
    --service-cluster-ip-range 10.96.0.0/16 --kubelet-preferred-address-types InternalIP`);
  const cgroups = readdirSync("/sys/fs/cgroup").map((controllers) => `/sys/fs/cgroup/${controllers}`);
  const machines = new Map();
  for (const machine of MACHINES) {
    machines.set(`m${machine}`, await boot(machine, "kubernetes-machine", cgroups));
    await sh(`ip route add 10.244.${machine}.0/24 via ${addressOf(machine)}`);
  }
  await until("the API server runs", () => get("/api/v1/namespaces/default"));
  const alone = `--kubeconfig ${CONFIG} --leader-elect=false --secure-port 0`;
  server(`kube-scheduler ${alone}`);
  server(`kube-controller-manager ${alone} --root-ca-file api.crt --service-account-private-key-file api.key
    --flex-volume-plugin-dir volume-plugins`);
  serveDns();
  await createVolumes();
  await until(
    "all machines have registered",
    async () => (await get("/api/v1/nodes")).items.length === MACHINES.length,
  );
  startProxy();
  await sh("kubectl wait nodes --all --for condition=Ready --timeout 5m");
  return machines;
}

function server(line) {
  const [program, ...args] = line.split(/\s+/);
  start(program, program, args);
}

/** All traffic to Services passes through the site, so one proxy there serves every machine. It changes no setting of the kernel. */
function startProxy() {
  const config = {
    apiVersion: "kubeproxy.config.k8s.io/v1alpha1",
    kind: "KubeProxyConfiguration",
    clientConnection: { kubeconfig: CONFIG },
    hostnameOverride: "m1",
    mode: "nftables",
    nftables: { masqueradeAll: true },
    oomScoreAdj: 0,
    conntrack: { maxPerCore: 0, min: 0, tcpEstablishedTimeout: "0s", tcpCloseWaitTimeout: "0s" },
  };
  writeFileSync("proxy.json", JSON.stringify(config));
  server("kube-proxy --config proxy.json");
}

/** The storage class accepts requests for larger volumes, but nothing carries them out. */
function createVolumes() {
  const storageClass = {
    apiVersion: "storage.k8s.io/v1",
    kind: "StorageClass",
    metadata: { name: "folder", annotations: { "storageclass.kubernetes.io/is-default-class": "true" } },
    provisioner: "kubernetes.io/no-provisioner",
    allowVolumeExpansion: true,
  };
  const anyMachine = { matchExpressions: [{ key: "kubernetes.io/hostname", operator: "Exists" }] };
  const volumes = Array.from({ length: VOLUMES }, (_, at) => {
    const path = `${process.env.HOME}/volumes/${at}`;
    mkdirSync(path, { recursive: true });
    const spec = {
      storageClassName: "folder",
      capacity: { storage: "20Gi" },
      accessModes: ["ReadWriteOnce"],
      local: { path },
      nodeAffinity: { required: { nodeSelectorTerms: [anyMachine] } },
    };
    return { apiVersion: "v1", kind: "PersistentVolume", metadata: { name: `volume-${at}` }, spec };
  });
  return sh(
    "kubectl create -f -",
    JSON.stringify({ apiVersion: "v1", kind: "List", items: [storageClass, ...volumes] }),
  );
}

/** Returns the addresses of a Service, or of a pod behind a headless Service. */
async function addressesOf(name) {
  const [, pod, service, namespace] =
    /^(?:([\w-]+)\.)?([\w-]+)\.([\w-]+)\.svc\.cluster\.local$/.exec(name) ?? [];
  const found = service && (await get(`/api/v1/namespaces/${namespace}/services/${service}`));
  if (!found) return [];
  if (found.spec.clusterIP !== "None") return pod === undefined ? [found.spec.clusterIP] : [];
  const { items } = await get(
    `/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices?labelSelector=kubernetes.io/service-name=${service}`,
  );
  return items
    .flatMap(({ endpoints }) => endpoints ?? [])
    .filter(({ conditions, hostname }) => conditions.ready && (pod === undefined || pod === hostname))
    .flatMap(({ addresses }) => addresses);
}

function serveDns() {
  const socket = createSocket("udp4").bind(53, SITE_ADDRESS);
  socket.on("message", async (query, { port, address }) => {
    const { id, questions } = packet.decode(query);
    const [{ name, type }] = questions;
    const found = await addressesOf(name.toLowerCase()).catch(() => null);
    // The client repeats a query that the API server has failed to answer.
    if (found === null) return;
    const answers = type === "A" ? found.map((data) => ({ name, type, ttl: 5, data })) : [];
    const flags = packet.RECURSION_AVAILABLE | (found.length === 0 ? NAME_ERROR : 0);
    socket.send(packet.encode({ id, type: "response", flags, questions, answers }), port, address);
  });
}
