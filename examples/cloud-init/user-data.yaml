#cloud-config
# User data for a group of machines that grows and shrinks by itself: each is one Crema node in memory.
#
# Founding. The machines find each other by the EC2 tag in CREMA_SEED. Have the group give that tag to its instances at launch, and give
# them a role that allows ec2:DescribeInstances. For other clouds, docs/guides/discovery.md has seeds that need no AWS SDK.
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
# The package. Make it with `npm pack`, store the file where your machines can fetch it, and put its address into install-crema-node
# below. The name crema-node on the npm registry is not ours: never install that.

# Node.js 26 does not start without it. On Fedora, RHEL and Amazon Linux it is called libatomic.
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
  - path: /etc/systemd/system/crema-node.service
    permissions: "0644"
    content: |
      # One Crema node as a systemd service. Its settings are in /etc/crema/crema-node.env, its log in the journal.
      #
      #   npm install --global --prefix /usr/local ./crema-node-*.tgz   # made by `npm pack`; the name on the registry is not ours
      #   install -D -m 640 crema-node.env /etc/crema/crema-node.env
      #   crema secret > /etc/crema/cluster.key   # once; the other machines get a copy of this file
      #   install -m 644 crema-node.service /etc/systemd/system/
      #   systemctl daemon-reload && systemctl enable --now --no-block crema-node
      #
      # A start completes when the node is ready and the next machine may be restarted. The first node is ready only once a second one runs,
      # which is why the command above does not wait. `crema health` says what a start is waiting for.
      #
      # Clients need the password that `crema password --secret-file /etc/crema/cluster.key` prints. docs/guides/security.md has the steps that
      # change the secret. The node runs with the copy that it started with: after each step restart one machine after the other,
      # and stop at the first failure:
      #
      #   for machine in a b c; do ssh $machine systemctl restart crema-node || break; done
      #
      # A node that keeps its data on a disk: see durable.conf beside this file.

      [Unit]
      Description=Crema node, a member of a key-value cache
      # After also means: stopped before. At a shutdown the network and the look-up of names outlive the drain.
      Wants=network-online.target
      After=network-online.target nss-lookup.target
      StartLimitIntervalSec=0
      # With the default dependencies, multi-user.target would wait for a node without a quorum, and so would cloud-final. The next lines
      # restore the other default dependencies.
      DefaultDependencies=no
      Requires=sysinit.target
      After=sysinit.target basic.target
      Conflicts=shutdown.target
      Before=shutdown.target
      # Without this, systemd 260 and later put the private /tmp into memory, and give the service no /var/tmp for its temporary files.
      After=tmp.mount

      [Service]
      Type=notify
      # The node reports its readiness through systemd-notify, which is a process of its own.
      NotifyAccess=all
      # A timeout would end a node that is still receiving its data, and let the next machine go ahead.
      TimeoutStartSec=infinity
      # glibc then returns freed buffers of 2 MiB or more to the system. Otherwise it keeps hundreds of MiB after large requests.
      Environment=MALLOC_MMAP_THRESHOLD_=2097152
      # The first setting would otherwise make glibc shrink and regrow its heap all the time.
      Environment=MALLOC_TRIM_THRESHOLD_=16777216
      EnvironmentFile=/etc/crema/crema-node.env
      # Root reads the secret, and hands it to this service alone.
      LoadCredential=cluster.key:/etc/crema/cluster.key
      ExecStart=/usr/local/bin/crema-node --secret-file ${CREDENTIALS_DIRECTORY}/cluster.key

      # 0 means that somebody wanted it to end: systemctl stop, or crema leave, after which it must not join again by itself.
      # 2 means that a setting was not understood: starting again does not change it.
      Restart=on-failure
      RestartPreventExitStatus=2
      RestartSec=2

      # SIGTERM drains: leaderships and replicas go to other nodes within CREMA_DRAIN_TIMEOUT (25 s), then it says farewell.
      # It takes up to five minutes more while another node receives last copies, which a SIGKILL would lose. TimeoutStopSec must exceed
      # the sum. `systemctl kill crema-node` ends a stopping node at once.
      KillSignal=SIGTERM
      TimeoutStopSec=420

      # 10,000 clients, links and files; the default of 1,024 is not enough.
      LimitNOFILE=65536

      # The node remembers its cluster there. It also keeps its data there if the cluster is a store, or has disks.
      StateDirectory=crema
      StateDirectoryMode=0700

      # It needs no privilege, no device, and no file but its own.
      DynamicUser=yes
      UMask=0077
      NoNewPrivileges=yes
      CapabilityBoundingSet=
      AmbientCapabilities=
      ProtectSystem=strict
      ProtectHome=yes
      ProtectProc=invisible
      ProtectClock=yes
      ProtectHostname=yes
      ProtectControlGroups=yes
      ProtectKernelLogs=yes
      ProtectKernelModules=yes
      ProtectKernelTunables=yes
      PrivateDevices=yes
      PrivateTmp=yes
      RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX AF_NETLINK
      RestrictNamespaces=yes
      RestrictRealtime=yes
      RestrictSUIDSGID=yes
      LockPersonality=yes
      RemoveIPC=yes
      SystemCallArchitectures=native
      SystemCallFilter=@system-service
      SystemCallErrorNumber=EPERM
      # Not MemoryDenyWriteExecute: Node.js compiles to machine code while it runs.

      [Install]
      WantedBy=multi-user.target
  - path: /etc/systemd/system/crema-node.service.d/machine.conf
    permissions: "0644"
    content: |
      [Service]
      EnvironmentFile=/etc/crema/machine.env
  - path: /usr/local/sbin/install-crema-node
    permissions: "0755"
    content: |
      #!/bin/sh
      # Node.js 26 from nodejs.org, checked against its list of checksums, and what `npm pack` made, from a path or an address.
      # The AWS SDK is for the aws: seed.
      set -eu
      package="${CREMA_PACKAGE:-put-the-address-of-the-packed-file-here}"
      case "$package" in
        /* | https://* | git+*) ;;
        *) echo "name the packed file of crema-node by its path or https address, not '$package'" >&2; exit 1 ;;
      esac
      prefix="${PREFIX:-/usr/local}"
      release="https://nodejs.org/dist/latest-v26.x"

      case "$(uname -m)" in
        x86_64) architecture=x64 ;;
        aarch64) architecture=arm64 ;;
        *) echo "no Node.js for $(uname -m)" >&2; exit 1 ;;
      esac
      folder="$(mktemp -d)"
      cd "$folder"
      curl --fail --silent --show-error --location --retry 5 --output SHASUMS256.txt "$release/SHASUMS256.txt"
      line="$(grep -- "-linux-$architecture\.tar\.gz\$" SHASUMS256.txt)"
      archive="${line##* }"
      curl --fail --silent --show-error --location --retry 5 --output "$archive" "$release/$archive"
      echo "$line" | sha256sum --check --quiet
      tar -xzf "$archive" -C "$prefix" --strip-components=1
      PATH="$prefix/bin:$PATH" npm install --global --prefix "$prefix" --allow-remote=root --allow-git=root "$package" @aws-sdk/client-ec2@3
      cd /
      rm -r "$folder"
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
