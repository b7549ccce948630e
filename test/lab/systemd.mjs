/** The unit of `examples/systemd` and the executable, on machines that have no Node.js and whose first process is systemd. */
import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { addressOf, boot, createSecret, LAB, MACHINES, run, runSite, sh, step, until } from "./site.mjs";
import { WriteLoad } from "./write-load.mjs";

const SETTINGS = "/etc/crema/crema-node.env";
/** This is the sum of --dead-grace, --drain-timeout and the time after which a stalled node ends itself. */
const TIMEOUTS_MS = 25_000;
const machines = new Map();

function on(machine, script, input) {
  const enter = `--target ${machines.get(machine).pid} --mount --net --pid --ipc --uts --root --wd`;
  const environment =
    "env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin CREMA_SECRET_FILE=/etc/crema/cluster.key";
  return run("nsenter", [...`${enter} ${environment} bash -ec`.split(" "), script], input);
}

const onAll = (script) => Promise.all(MACHINES.map((machine) => on(machine, script)));
const stateOf = (machine) => on(machine, "systemctl show --value --property ActiveState crema-node");

async function restartInTurn(some = MACHINES) {
  for (const machine of some) await on(machine, "systemctl restart crema-node");
}

/** Follows the instructions at the top of the unit. */
async function installOn(machine, key) {
  await until("systemd has booted", () => on(machine, "systemctl is-active multi-user.target"));
  const script = `
    if command -v node; then exit 1; fi
    cd /usr/local/share/crema
    install -D -m 640 crema-node.env ${SETTINGS}
    sed -i 's/^CREMA_ADVERTISE=.*/CREMA_ADVERTISE=${"abcd"[machine - 1]}.example/' ${SETTINGS}
    printf 'CREMA_WORKERS=${machine % 2 === 0 ? 2 : 1}\\nCREMA_DRAIN_TIMEOUT=10s\\n' >>${SETTINGS}
    cat >/etc/crema/cluster.key
    install -m 644 crema-node.service /etc/systemd/system/
    systemctl daemon-reload && systemctl enable --now --no-block crema-node`;
  await on(machine, script, key);
}

const bootMachine = async (machine) =>
  machines.set(machine, await boot(machine, "systemd-machine", ["/sys/fs/cgroup"]));

/** Shuts a machine down with `systemctl <verb>`, and returns the signal that its node has logged last. */
async function shutDown(machine, verb) {
  await on(machine, `systemctl ${verb} --no-block`);
  await until("the machine has ended", () => !existsSync(`/proc/${machines.get(machine).pid}`));
  machines.delete(machine);
  const journal = await sh(`journalctl --directory m${machine}/upper/var/log/journal --no-pager`);
  writeFileSync(`${LAB}/logs/journal-${machine}`, journal);
  return journal.match(/SIG\w+(?= received)/g).at(-1);
}

/** Installs the unit on one machine after the other. */
async function install(key) {
  await sh("mount -t cgroup2 none /sys/fs/cgroup");
  for (const machine of MACHINES) await bootMachine(machine);
  for (const machine of MACHINES) {
    await installOn(machine, key);
    if (machine > 1) continue;
    await until("the first node listens", () => on(1, "(crema health || true) 2>&1 | grep seeds"));
    assert.equal(await stateOf(1), "activating");
  }
  await onAll("systemctl start crema-node");
}

async function scenario() {
  const { key, password } = await createSecret();
  const newLoad = () => new WriteLoad(MACHINES.map(addressOf), password);
  let load;
  await step("systemd: install", async () => {
    await install(key);
    load = newLoad();
    return load.verify();
  });
  await step("systemd: restart in turn, in memory", async () => {
    await restartInTurn();
    return load.verify();
  });
  await step("systemd: restart in turn while a node is down, in memory", async () => {
    await on(3, "systemctl kill --signal KILL crema-node; systemctl stop crema-node");
    await restartInTurn([1, 2]);
    await on(3, "systemctl start crema-node");
    return load.verify();
  });
  await step("systemd: a restart with an invalid setting fails", async () => {
    await assert.rejects(on(3, `echo CREMA_MAX_MEMORY=lots >>${SETTINGS}; systemctl restart crema-node`));
    assert.equal(await stateOf(3), "failed");
    await on(3, `sed -i '$d' ${SETTINGS}; systemctl start crema-node`);
    return load.verify();
  });
  await step("systemd: restart in turn, with disks", async () => {
    load.stop();
    await onAll("systemctl stop crema-node");
    await onAll(`
      useradd --system --home-dir /var/lib/crema --shell /usr/sbin/nologin crema
      chown crema /etc/crema/cluster.key
      install -D -m 644 /usr/local/share/crema/durable.conf /etc/systemd/system/crema-node.service.d/durable.conf
      systemctl daemon-reload && systemctl start crema-node`);
    load = newLoad();
    await load.verify();
    await restartInTurn();
    return load.verify();
  });
  await step("systemd: a restart waits while another node is down, with disks", async () => {
    await on(1, "systemctl stop crema-node");
    await on(2, "systemctl restart --no-block crema-node");
    await delay(TIMEOUTS_MS);
    await load.verify();
    assert.equal(await stateOf(2), "deactivating");
    await on(1, "systemctl start crema-node");
    await until("the restart has completed", async () => (await stateOf(2)) === "active");
    return load.verify();
  });
  await step("systemd: stop all machines in turn, and start them again", async () => {
    await on(1, "systemctl stop crema-node");
    await on(2, "systemctl stop --no-block crema-node");
    await on(3, "systemctl stop crema-node");
    await until("the second node has stopped", async () => (await stateOf(2)) === "inactive");
    await onAll("systemctl start crema-node");
    return load.verify();
  });
  await step("systemd: kill all nodes at once, with disks", async () => {
    await onAll("systemctl kill --signal KILL crema-node");
    return load.verify();
  });
  await step("systemd: a fourth machine leaves at a power-off, and the third stays at a reboot", async () => {
    const members = () => on(1, "crema members");
    await bootMachine(4);
    await installOn(4, key);
    await on(4, "systemctl start crema-node");
    await until("the cluster is healthy", () => on(1, "crema status --check"));
    assert.match(await members(), /d\.example/);
    assert.equal(await shutDown(4, "poweroff"), "SIGPWR");
    assert.doesNotMatch(await members(), /d\.example/);
    await until("the cluster is healthy", () => on(1, "crema status --check"));
    assert.equal(await shutDown(3, "reboot"), "SIGTERM");
    assert.match(await members(), /c\.example/);
    return load.verify();
  });
}

await runSite(scenario, async () => {
  for (const machine of machines.keys())
    writeFileSync(`${LAB}/logs/journal-${machine}`, await on(machine, "journalctl --no-pager"));
});
