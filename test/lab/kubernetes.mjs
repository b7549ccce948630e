/** The Helm chart and the Dockerfile's image on three machines with real kubelets. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { CremaClient } from "../../src/client-index.ts";
import { get, startCluster } from "./kubernetes-cluster.mjs";
import { createSecret, LAB, runSite, SOURCE, sh, step, until } from "./site.mjs";
import { WriteLoad } from "./write-load.mjs";

const CHART = `${SOURCE}/examples/kubernetes/chart`;
const OLD_CHART = `${LAB}/tools/release-0.6.0/examples/kubernetes/chart`;
const CORE = "/api/v1/namespaces/default";
/** Several releases must fit on two cores, and the timeouts must be short enough to outlast. */
const VALUES = {
  image: { repository: "lab.example/crema-node" },
  resources: { requests: { cpu: "200m", memory: "100Mi" } },
  settings: { "dead-grace": "20s" },
  stop: { drainSeconds: 15 },
};
/** This exceeds the sum of --dead-grace and --drain-timeout. */
const TIMEOUTS_MS = 40_000;

const helm = (release, chart, flags = "", values = VALUES) =>
  sh(`helm upgrade --install ${release} ${chart} --values - ${flags}`, JSON.stringify(values));
const podOf = (name) => get(`${CORE}/pods/${name}`);
const isReady = ({ metadata, status }) =>
  !metadata.deletionTimestamp &&
  status.conditions?.some((each) => each.type === "Ready" && each.status === "True");

async function podsOf(name) {
  const { items } = await get(`${CORE}/pods`);
  return items.filter(({ metadata }) => metadata.name.startsWith(`${name}-`));
}

const untilReady = (name) =>
  until(`three pods of ${name} are ready`, async () => {
    const pods = await podsOf(name);
    return pods.length === 3 && pods.every(isReady);
  });

async function untilRolledOut(name) {
  await sh(`kubectl rollout status statefulset/${name} --timeout 5m`);
  await untilReady(name);
}

async function volumes() {
  const { items } = await get(`${CORE}/persistentvolumeclaims`);
  return items.map(({ metadata, spec }) => [metadata.name, spec.volumeName]);
}

/** One release lives from the chart of 0.6.0 until it is uninstalled. Its name is not the one that a new installation would give its objects. */
async function oldRelease(password) {
  const load = new WriteLoad(["shop.default.svc.cluster.local"], password);
  await step("Kubernetes: install 0.9.0 with the chart of 0.6.0", async () => {
    await helm("shop", OLD_CHART, "--set image.tag=0.9.0");
    await untilReady("shop");
    return load.verify();
  });
  await step("Kubernetes: upgrade it with its volumes", async () => {
    const state = async () => [await volumes(), await until("the settings are read", () => load.settings())];
    const before = await state();
    await helm("shop", CHART);
    await untilRolledOut("shop");
    await sh("kubectl exec shop-0 -- crema upgrade");
    assert.deepEqual(await state(), before);
    await assert.rejects(helm("other", CHART, "--set nameOverride=shop"), /would select these pods too/);
    return load.verify();
  });
  await step("Kubernetes: upgrade the objects of 0.6.0 in memory mode, with its old values", async () => {
    // These pods fit on no machine, which saves the minutes of a rollout.
    await helm("blog", OLD_CHART, "--set persistence.enabled=false,nodeSelector.pool=none");
    await helm("blog", CHART, "--reuse-values");
    const { spec } = await get("/apis/apps/v1/namespaces/default/deployments/blog");
    assert.equal(spec.template.metadata.labels["app.kubernetes.io/instance"], "blog");
    assert.equal(spec.template.spec.securityContext.fsGroup, 1000);
    await sh("helm uninstall blog");
  });
  await step("Kubernetes: upgrade while a pod is pending", async () => {
    const { nodeName } = (await podOf("shop-0")).spec;
    await sh(`kubectl cordon ${nodeName}; kubectl delete pod shop-0`);
    const { uid } = (await podOf("shop-2")).metadata;
    await helm("shop", CHART, "--set podAnnotations.revision=next");
    await delay(TIMEOUTS_MS);
    await load.verify();
    assert.equal((await podOf("shop-0")).status.phase, "Pending");
    assert.equal((await podOf("shop-2")).metadata.uid, uid);
    await sh(`kubectl uncordon ${nodeName}`);
    await untilRolledOut("shop");
    return load.verify();
  });
  await step("Kubernetes: grow the volumes by the manual", async () => {
    const uids = async () => (await podsOf("shop")).map(({ metadata }) => metadata.uid);
    const before = await uids();
    const manual = readFileSync(`${SOURCE}/docs/guides/kubernetes.md`, "utf8");
    const [, procedure] = /## Growing the volumes\n[^#]*?```sh\n([^`]+)/.exec(manual);
    await sh(`cd ${SOURCE}\n${procedure.replaceAll("crema", "shop")}`);
    await untilRolledOut("shop");
    const { items } = await get(`${CORE}/persistentvolumeclaims`);
    const { spec } = await get("/apis/apps/v1/namespaces/default/statefulsets/shop");
    for (const claim of [...items, ...spec.volumeClaimTemplates])
      assert.equal(claim.spec.resources.requests.storage, "20Gi");
    assert.deepEqual(await uids(), before);
    return load.verify();
  });
  await step("Kubernetes: replace every volume in turn", async () => {
    const before = (await volumes()).map(([, volume]) => volume);
    for (const pod of ["shop-0", "shop-1", "shop-2"]) {
      await sh(`kubectl delete pvc data-${pod} --wait=false; kubectl delete pod ${pod}`);
      await untilReady("shop");
    }
    for (const [, volume] of await volumes()) assert.ok(!before.includes(volume));
    return load.verify();
  });
  await step("Kubernetes: uninstall while a pod is down, and install again", async () => {
    const { nodeName } = (await podOf("shop-0")).spec;
    const uninstall = async () => {
      await sh("helm uninstall shop");
      await until("all pods have ended", async () => (await podsOf("shop")).length === 0);
    };
    await sh(`kubectl cordon ${nodeName}; kubectl delete pod shop-0`);
    await uninstall();
    await sh(`kubectl uncordon ${nodeName}`);
    await helm("shop", CHART);
    await untilReady("shop");
    const summary = await load.verify();
    load.stop();
    await uninstall();
    return summary;
  });
}

/** An application's chart has the chart twice as a dependency: with disks, and in memory. */
async function newRelease(password, machines) {
  const names = ["web-crema", "web-cache"];
  const loads = names.map((name) => new WriteLoad([`${name}.default.svc.cluster.local`], password));
  const verify = async () => {
    for (const name of names) await untilReady(name);
    return (await Promise.all(loads.map((load) => load.verify()))).join("; ");
  };
  await step("Kubernetes: install as dependencies, with disks and in memory", async () => {
    const dependency = { name: "crema", version: "*", condition: "crema.enabled" };
    const dependencies = [dependency, { ...dependency, alias: "cache", condition: "cache.enabled" }];
    await sh(`mkdir -p web/charts; cp -r ${CHART} web/charts/crema`);
    writeFileSync(
      "web/Chart.yaml",
      JSON.stringify({ apiVersion: "v2", name: "web", version: "1.0.0", dependencies }),
    );
    const crema = { ...VALUES, enabled: true, settings: { ...VALUES.settings, workers: 1 } };
    const cache = {
      ...crema,
      settings: { ...crema.settings, preset: "cache" },
      persistence: { enabled: false },
    };
    await helm("web", "./web", "", { crema, cache });
    return verify();
  });
  await step("Kubernetes: connect a CremaClient by the notes", async () => {
    const nodes = ["web-cache.default.svc.cluster.local:7946"];
    await using client = await CremaClient.connect({ nodes, secretFile: "cluster.key" });
    await client.put("greeting", "hello");
    assert.equal(await client.consistentGet("greeting"), "hello");
  });
  await step("Kubernetes: lose a machine", async () => {
    await machines.get("m3").lose();
    await Promise.all(loads.map((load) => load.verify()));
    // A cloud's controller deletes the machine's object, and Kubernetes then replaces its pods.
    await sh("kubectl delete node m3");
    await until("no pod is left on the machine", async () =>
      (await podsOf("web")).every(({ spec }) => spec.nodeName !== "m3"),
    );
    return verify();
  });
}

async function scenario() {
  const { password } = await createSecret();
  let machines;
  await step("Kubernetes: start the control plane and three kubelets", async () => {
    machines = await startCluster();
    await sh("kubectl create secret generic crema-secret --from-file=cluster.key");
    return (await get("/version")).gitVersion;
  });
  await oldRelease(password);
  await newRelease(password, machines);
}

await runSite(scenario, () =>
  sh(`cp -r --parents m?/log/pods ${LAB}/logs || true; kubectl describe pods,pvc,nodes >${LAB}/logs/objects`),
);
