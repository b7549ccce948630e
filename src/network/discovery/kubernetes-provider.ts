/**
 * `k8s:SELECTOR`: running pods, from the API server of the cluster that this pod is in. Pods that are not ready or are terminating count:
 * the former may be founding a cluster, and the latter may still be members.
 *
 * @see https://kubernetes.io/docs/tasks/run-application/access-api-from-pod/
 */
import { readFile } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import { get, type RequestOptions } from "node:https";
import { join } from "node:path";
import type { Address } from "../../foundation/base/address.ts";
import type { SeedProvider } from "../../foundation/config/seed-provider.ts";
import type { KubernetesSource } from "../../foundation/config/seed-source.ts";
import { UnusableSetting } from "../../foundation/config/unusable-setting.ts";

const ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount";
/** A pod's description has several kilobytes, and a page is parsed in one turn. */
const PAGE_SIZE = 100;
const PAGE_BYTES_MAX = 32 * 1024 * 1024;
/** The name of the container port that overrides the default port. */
const PORT_NAME = "cluster";
const PODS_NAMED_MAX = 10;

interface Pod {
  readonly metadata?: { readonly name?: string; readonly deletionTimestamp?: string };
  readonly spec?: {
    readonly containers?: readonly {
      readonly ports?: readonly { readonly name?: string; readonly containerPort: number }[];
    }[];
  };
  readonly status?: { readonly podIP?: string };
}

/** A `PodList`, or the `Status` of a failure. */
interface Page {
  readonly kind?: string;
  readonly message?: string;
  readonly items?: readonly Pod[] | null;
  readonly metadata?: { readonly continue?: string };
}

export function kubernetesProvider(name: string, source: KubernetesSource): SeedProvider {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: apiPort = "443" } = process.env;
  if (!host) throw new UnusableSetting("k8s: seeds work only in a pod: KUBERNETES_SERVICE_HOST is not set");
  const read = async (file: string): Promise<string> => {
    try {
      return (await readFile(join(source.account ?? ACCOUNT, file), "utf8")).trim();
    } catch (cause) {
      throw new Error(
        `cannot read the service account (${String(cause)}): set automountServiceAccountToken to true`,
        { cause },
      );
    }
  };
  async function* podsIn(phase: string, namespace: string, signal: AbortSignal): AsyncGenerator<Pod> {
    // The files are read each time, because Kubernetes rotates the token.
    const [token, ca] = await Promise.all([read("token"), read("ca.crt")]);
    const headers = { authorization: `Bearer ${token}`, accept: "application/json" };
    const query = new URLSearchParams({
      labelSelector: source.selector,
      fieldSelector: `status.phase=${phase}`,
      limit: String(PAGE_SIZE),
    });
    do {
      const path = `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods?${query}`;
      const page = await fetchPage({
        host,
        port: apiPort,
        path,
        headers,
        ca,
        rejectUnauthorized: true,
        agent: false,
        signal,
      });
      yield* page.items ?? [];
      query.set("continue", page.metadata?.continue ?? "");
    } while (query.get("continue") !== "");
  }
  let advice: string | null = null;
  return {
    name,
    advice: () => advice,
    async list({ port, signal }) {
      const namespace = source.namespace ?? (await read("namespace"));
      const addresses: Address[] = [];
      const terminating: string[] = [];
      for await (const { metadata, spec, status } of podsIn("Running", namespace, signal)) {
        if (metadata?.deletionTimestamp && metadata.name) terminating.push(metadata.name);
        const named = spec?.containers
          ?.flatMap(({ ports = [] }) => ports)
          .find((each) => each.name === PORT_NAME);
        if (status?.podIP)
          addresses.push({ host: status.podIP, port: source.port ?? named?.containerPort ?? port });
      }
      advice = adviceOn(terminating, namespace);
      return addresses;
    },
    async hasPending({ signal }) {
      for await (const { metadata } of podsIn(
        "Pending",
        source.namespace ?? (await read("namespace")),
        signal,
      ))
        if (!metadata?.deletionTimestamp) return true;
      return false;
    },
  };
}

/** Returns advice on terminating pods. Kubernetes lists a dead machine's pod as running until it is deleted by force, or its Node is. */
function adviceOn(terminating: readonly string[], namespace: string): string | null {
  if (terminating.length === 0) return null;
  const command = `kubectl delete pod --force --namespace ${namespace} ${terminating.slice(0, PODS_NAMED_MAX).join(" ")}`;
  return `terminating pods count as seeds: if their machines are off for good, run '${command}'`;
}

async function fetchPage(options: RequestOptions): Promise<Page> {
  const response = await new Promise<IncomingMessage>((resolve, reject) =>
    get(options, resolve).on("error", reject),
  );
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response) {
    bytes += chunk.length;
    if (bytes > PAGE_BYTES_MAX) throw new Error("the API server sent more than 32 MiB");
    chunks.push(chunk);
  }
  const isJson = response.headers["content-type"]?.startsWith("application/json") === true;
  const page: Page = isJson ? JSON.parse(Buffer.concat(chunks).toString()) : {};
  if (response.statusCode === 200 && page.kind === "PodList") return page;
  const advice = response.statusCode === 403 ? "; give the service account a Role that may list pods" : "";
  throw new Error(
    `the API server answered ${response.statusCode}: ${page.message ?? "not a list of pods"}${advice}`,
  );
}
