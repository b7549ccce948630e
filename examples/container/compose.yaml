# Three nodes on one machine, each in a container of its own:
#
#   npx crema secret > examples/container/cluster.key
#   docker compose -f examples/container/compose.yaml up --build --wait
#   export REDISCLI_AUTH="$(npx crema password --secret-file examples/container/cluster.key)"
#   redis-cli -p 6381 set user:1 Alice
#   redis-cli -p 6383 get user:1
#   docker compose -f examples/container/compose.yaml exec crema-2 crema status
#
# Each advertises its name: its address may be another after a restart. Each has a volume, because `docker compose restart`,
# and `up` after a change, stop all three at once. In memory mode that would lose all data. `down --volumes` deletes the data.
#
# The nodes run as user 1000, and read cluster.key as such: if you are another one, `sudo chown 1000` it. docs/guides/security.md has the
# steps that change it, without a restart. Write into the file (`cat next.key > cluster.key`): a new one in its place is not seen.

name: crema

secrets:
  cluster.key:
    file: cluster.key

volumes:
  crema-1:
  crema-2:
  crema-3:

services:
  crema-1:
    image: crema-node
    build:
      context: ../..
      dockerfile: examples/container/Dockerfile
    env_file: node.env
    secrets: [cluster.key]
    environment:
      CREMA_ADVERTISE: crema-1
      CREMA_NAME: crema-1
    volumes:
      - crema-1:/var/lib/crema
    ports:
      - "127.0.0.1:6381:6380"
      - "127.0.0.1:7981:7980"
    # Longer than the drain of 25 s.
    stop_grace_period: 40s
    # Also after a restart of the machine, which stops its containers in order.
    restart: unless-stopped
    mem_limit: 1792m

  crema-2:
    image: crema-node
    build:
      context: ../..
      dockerfile: examples/container/Dockerfile
    env_file: node.env
    secrets: [cluster.key]
    environment:
      CREMA_ADVERTISE: crema-2
      CREMA_NAME: crema-2
    volumes:
      - crema-2:/var/lib/crema
    ports:
      - "127.0.0.1:6382:6380"
      - "127.0.0.1:7982:7980"
    # Longer than the drain of 25 s.
    stop_grace_period: 40s
    # Also after a restart of the machine, which stops its containers in order.
    restart: unless-stopped
    mem_limit: 1792m

  crema-3:
    image: crema-node
    build:
      context: ../..
      dockerfile: examples/container/Dockerfile
    env_file: node.env
    secrets: [cluster.key]
    environment:
      CREMA_ADVERTISE: crema-3
      CREMA_NAME: crema-3
    volumes:
      - crema-3:/var/lib/crema
    ports:
      - "127.0.0.1:6383:6380"
      - "127.0.0.1:7983:7980"
    # Longer than the drain of 25 s.
    stop_grace_period: 40s
    # Also after a restart of the machine, which stops its containers in order.
    restart: unless-stopped
    mem_limit: 1792m
