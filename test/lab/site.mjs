/** What both sites share: commands, steps, and machines in namespaces on one bridge. This runs inside the namespaces of `isolate`. */
import { execFile, spawn } from "node:child_process";
import { mkdirSync, openSync, readFileSync, readlinkSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";

export const { LAB } = process.env;
export const SOURCE = `${LAB}/source`;
export const SITE_ADDRESS = "172.30.0.1";
export const MACHINES = [1, 2, 3];
/** The limit of every command and every wait. It only keeps a failed run from hanging. */
const LIMIT_MS = 360_000;

export const addressOf = (machine) => `172.30.0.1${machine}`;

/** Resolves with the output of a program, and rejects unless it exits with 0. */
export function run(program, args, input = "") {
  return new Promise((resolve, reject) => {
    const options = { timeout: LIMIT_MS, maxBuffer: 2 ** 26 };
    const child = execFile(program, args, options, (error, output) =>
      error === null ? resolve(output.trim()) : reject(new Error(`${error.message}${output}`)),
    );
    // A program that does not read its input may have closed it already.
    child.stdin.on("error", () => {}).end(input);
  });
}

export const sh = (script, input) => run("bash", ["-eo", "pipefail", "-c", script], input);

/** Starts a server, whose output goes to the log `name`. */
export function start(name, program, args) {
  const log = openSync(`${LAB}/logs/${name}`, "a");
  const child = spawn(program, args, { stdio: ["ignore", log, log] });
  return child.on("exit", () => console.log(`   ${name} has ended`));
}

/** Resolves with the first truthy result of `check`. A failure of `check` counts as "not yet". */
export async function until(what, check, pauseMs = 1_000) {
  let cause;
  for (const endMs = performance.now() + LIMIT_MS; performance.now() < endMs; await delay(pauseMs)) {
    try {
      const result = await check();
      if (result) return result;
    } catch (error) {
      cause = error;
    }
  }
  throw new Error(`gave up waiting until ${what}`, { cause });
}

export async function step(title, body) {
  const beganMs = performance.now();
  console.log(`== ${title}`);
  const result = await body();
  console.log(`   ${Math.round((performance.now() - beganMs) / 1_000)} s${result ? `, ${result}` : ""}`);
}

/** Sets up the site's own network, runs `scenario`, and exits. `diagnose` saves what explains a failure. */
export async function runSite(scenario, diagnose) {
  try {
    await sh(`
      mount -t sysfs none /sys
      mount -t tmpfs none /run
      echo "nameserver ${SITE_ADDRESS}" >resolv.conf
      mount --bind resolv.conf /etc/resolv.conf
      ip link set lo up
      ip link add lan type bridge
      ip address add ${SITE_ADDRESS}/24 dev lan
      ip link set lan up`);
    await scenario();
    process.exit(0);
  } catch (error) {
    console.error(error);
    await diagnose().catch(console.error);
    process.exit(1);
  }
}

/**
 * Runs the script `test/lab/<script>` as the first process of a machine, in its own folder and in a child of each of `cgroups`.
 * Returns the id of that process, and a function that cuts the machine's network and power.
 */
export async function boot(machine, script, cgroups) {
  const name = `m${machine}`;
  mkdirSync(name);
  const launch = `
    for cgroup in ${cgroups.join(" ")}; do mkdir $cgroup/${name}; echo $$ >$cgroup/${name}/cgroup.procs; done
    cd ${name}
    exec unshare --mount --net --pid --ipc --uts --cgroup --fork --kill-child --mount-proc bash -ec '
      hostname ${name}
      until ip link set eth0 up 2>/dev/null; do sleep 0.1; done
      ip link set lo up
      ip address add ${addressOf(machine)}/24 dev eth0
      ip route add default via ${SITE_ADDRESS}
      exec bash ${SOURCE}/test/lab/${script} ${machine}'`;
  const launcher = start(`${script}-${machine}`, "bash", ["-ec", launch]);
  const isIsolated = () => readlinkSync(`/proc/${launcher.pid}/ns/net`) !== readlinkSync("/proc/self/ns/net");
  await until(`${name} has its namespaces`, isIsolated, 50);
  await sh(
    `ip link add ${name} type veth peer name eth0 netns ${launcher.pid}; ip link set ${name} master lan up`,
  );
  const pid = await until(`${name} has a process`, () => sh(`pgrep --parent ${launcher.pid}`), 50);
  return { pid, lose: () => sh(`ip link delete ${name}; kill -KILL ${pid}`) };
}

/** Writes a new cluster secret to cluster.key, and returns it with the password of the clients. */
export async function createSecret() {
  const crema = `${LAB}/root/usr/local/bin/crema`;
  const password = await sh(`${crema} secret >cluster.key; ${crema} password --secret-file cluster.key`);
  return { key: readFileSync("cluster.key", "utf8"), password };
}
