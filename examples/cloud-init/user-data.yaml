#cloud-config
# User data for a group of machines that grows and shrinks by itself: each is one Crema node in memory.
#
# Founding. The machines find each other by the EC2 tag in CREMA_SEED. Have the group give that tag to its instances at launch, and give
# them a role that allows ec2:DescribeInstances. For other clouds, docs/guides/discovery.md has other seeds.
#
# Growing. A new machine finds any member by the tag, joins, and is given its share while clients go on.
#
# Replacing. The last command below returns when the node is ready, and only then may the next machine go. A group that waits only for
# its warm-up time can replace all machines before one has the data. Give it a launch lifecycle hook whose default result is ABANDON,
# and complete the hook at the end of runcmd if `systemctl is-active crema-node` succeeds.
# Without a quorum that command waits indefinitely, and holds up cloud-final and `cloud-init status --wait`. Put your other commands
# before it, and let the hook's timeout end the wait. Without a hook, add --no-block. Later boots do not wait for the node.
#
# Shrinking. Terminating a machine shuts it down in order, systemd sends SIGTERM, and the node hands over what it holds before the
# network goes. One machine at a time; several at once are served one after the other, each within its own budget. A machine
# that is gone without a word is replaced after CREMA_DEAD_GRACE (10 s).
#
# The secret. Put what `crema secret` prints into cluster.key below. Whoever reads the user data has it, and so have all programs on a
# machine that reach its metadata service: where those are too many, let a command in runcmd fetch the file from the secret store of
# your cloud. For each step that changes the secret (docs/guides/security.md), change it here and have the group replace its machines.
#
# The archive. Make it with `npm run pack:executable` on a machine with the same kind of processor, store it where your machines can fetch
# it, and put its address and its checksum into install-crema-node below.

# The executable does not start without this library. On Fedora, RHEL and Amazon Linux it is called libatomic.
packages:
  - libatomic1

write_files:
  - path: /etc/crema/cluster.key
    permissions: "0600"
    content: |
      put-your-secret-here
  - path: /etc/crema/crema-node.env
    permissions: "0644"
    content: |
      # The same on every machine: the running instances whose tag "crema" has the value "production".
      CREMA_SEED=aws:tag=crema=production
      # No cluster is founded before this many machines have met. Keep it above half of the machines that start while there is no cluster.
      CREMA_BOOTSTRAP_EXPECT=3
      # A full cache evicts keys. Each node derives its memory limit from its machine.
      CREMA_PRESET=cache
      CREMA_HOST=0.0.0.0
      # Allow about 15 s for each gigabyte that must move away when a machine is taken out. The provider must allow a shutdown that long.
      CREMA_DRAIN_TIMEOUT=60s
      # A machine that the group stops does not return. If you add CREMA_DATA_DIR, its node still leaves the cluster.
      CREMA_LEAVE_ON_STOP=true
      # One process per core: allow TCP and UDP 7946-7977 between the machines.
      CREMA_WORKERS=auto
  - path: /etc/systemd/system/crema-node.service.d/machine.conf
    permissions: "0644"
    content: |
      [Service]
      EnvironmentFile=/etc/crema/machine.env
  - path: /usr/local/sbin/install-crema-node
    permissions: "0755"
    content: |
      #!/bin/sh
      # Installs the executable and its unit, if the archive has the expected checksum.
      set -eu
      address="${CREMA_ARCHIVE:-put-the-address-of-the-archive-here}"
      checksum="${CREMA_ARCHIVE_SHA256:-put-its-checksum-here}"
      case "$address" in
        https://* | file:///*) ;;
        *) echo "name the archive of Crema by its https or file address, not '$address'" >&2; exit 1 ;;
      esac
      root="${DESTDIR:-}"
      archive="$(mktemp)"
      trap 'rm -f "$archive"' EXIT
      curl --fail --silent --show-error --location --retry 5 --output "$archive" "$address"
      echo "$checksum  $archive" | sha256sum --check --quiet
      tar -xzf "$archive" -C "$root/usr/local"
      install -D -m 644 -t "$root/etc/systemd/system" "$root/usr/local/share/crema/crema-node.service"
  - path: /usr/local/sbin/describe-machine
    permissions: "0755"
    content: |
      #!/bin/sh
      # What differs from machine to machine: the address that others dial, and the zone and region, which cloud-init knows from the provider.
      set -eu
      address="$(hostname -I | cut -d " " -f 1)"
      zone="$(cloud-init query availability_zone 2>/dev/null || true)"
      case "$zone" in null|None|none) zone="" ;; esac
      region="$(cloud-init query region 2>/dev/null || true)"
      {
        echo "CREMA_ADVERTISE=$address"
        echo "CREMA_ZONE=$zone"
        case "$region" in ""|null|None|none) ;; *) echo "AWS_REGION=$region" ;; esac
      } > "${1:-/etc/crema/machine.env}"

runcmd:
  - [/usr/local/sbin/install-crema-node]
  - [/usr/local/sbin/describe-machine]
  - [systemctl, daemon-reload]
  - [systemctl, enable, --now, crema-node.service]
