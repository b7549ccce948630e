# The image of one Crema node, built from this repository:
#
#   docker build -f examples/container/Dockerfile -t crema-node .
#
# Settings come as CREMA_* variables, one for each flag of crema-node. See compose.yaml beside this file, and
# examples/kubernetes.

FROM node:26-slim AS build
WORKDIR /build
COPY package.json package-lock.json ./
# Nothing is compiled: every native dependency brings its binaries along.
RUN npm ci --ignore-scripts
COPY tsconfig.json tsconfig.build.json ./
COPY src ./src
COPY cli ./cli
COPY examples ./examples
COPY packaging ./packaging
COPY web ./web
COPY test/conformance ./test/conformance
COPY LICENSE ./
RUN npm run pack:executable -- --no-archive

FROM debian:13-slim
# The executable contains Node.js, which needs this library.
RUN apt-get update && apt-get install --yes --no-install-recommends libatomic1 && rm -rf /var/lib/apt/lists/*
# glibc then returns freed buffers of 2 MiB or more to the system. Otherwise it keeps hundreds of MiB after large requests.
ENV MALLOC_MMAP_THRESHOLD_=2097152
# The first setting would otherwise make glibc shrink and regrow its heap all the time.
ENV MALLOC_TRIM_THRESHOLD_=16777216
# Without --data-dir, a store keeps its data below this directory.
ENV STATE_DIRECTORY=/var/lib/crema
COPY --from=build /build/dist/executable /usr/local
RUN useradd --uid 1000 --user-group --no-create-home --home-dir /var/lib/crema node \
 && install -d -o 1000 -g 1000 -m 700 /var/lib/crema

# Declared after its owner is set. Mount a named volume here, because a new container gets a new anonymous one.
VOLUME /var/lib/crema

# The image's user `node`, by number: so Kubernetes can see that it is not root.
USER 1000:1000

# Gossip and links between nodes, Redis clients, HTTP. With CREMA_WORKERS, each further worker uses the next port after 7946.
EXPOSE 7946/tcp 7946/udp 6380/tcp 7980/tcp

# SIGTERM drains within CREMA_DRAIN_TIMEOUT (25 s): give `docker stop --time`, or its like, more than that.
STOPSIGNAL SIGTERM

# `docker inspect` shows the reason of a failed check.
HEALTHCHECK --interval=30s --timeout=5s --start-period=60s --retries=3 \
  CMD ["crema", "health", "--timeout", "4s"]

ENTRYPOINT ["crema-node"]
