# Two images with the same files: Node, Verbatim, the libraries for RDMA and BusyBox.
# docs/containers.md describes them.
#
#     docker build --tag verbatim:0.7.0 .
#     docker build --tag verbatim-fabric-orderer:0.7.0 --target fabric-orderer .

# Any image of Debian 12 with Node.js 26.6 or newer, and npm.
ARG BUILD_IMAGE=docker.io/library/node:26-bookworm-slim

FROM ${BUILD_IMAGE} AS build
RUN apt-get update && apt-get install --yes --no-install-recommends g++ libibverbs-dev librdmacm-dev
COPY deploy/container/add-system.sh /tmp/
RUN sh /tmp/add-system.sh /image
WORKDIR /source
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts --include=dev
COPY . .
RUN node deploy/setup.mjs native pkcs11 javascript --project distribution && sh deploy/container/add-verbatim.sh /application

FROM scratch AS system
LABEL org.opencontainers.image.title="Verbatim" \
      org.opencontainers.image.description="A Byzantine fault-tolerant ordering service" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY --from=build /image /
ENV PATH=/usr/local/bin:/usr/bin:/bin:/sbin
# For with-ipc-lock, see add-system.sh.
RUN setcap cap_ipc_lock=ep /usr/local/bin/with-ipc-lock
COPY --from=build /application /opt/verbatim
# Fails if Node needs a library that the image lacks.
RUN verbatim --version && orderer version
# The first process of a container ignores SIGTERM until it has a handler, so Node must not be the first.
ENTRYPOINT ["tini", "-s", "--"]

# Stands in for hyperledger/fabric-orderer. Like that image, it runs as root: compose files for it
# mount keys that only their owner on the host may read.
FROM system AS fabric-orderer
ENV FABRIC_CFG_PATH=/etc/hyperledger/fabric
COPY deploy/container/orderer.yaml /etc/hyperledger/fabric/orderer.yaml
VOLUME ["/etc/hyperledger/fabric", "/var/hyperledger"]
EXPOSE 7050
CMD ["orderer", "start"]

# The default: an orderer with the REST interface, its trusted counter, and the command line.
FROM system AS verbatim
ENV HOME=/home/verbatim \
    VERBATIM_HOME=/home/verbatim/network \
    VERBATIM_ORDERER_HOME=/var/lib/verbatim/orderer
# A new volume gets the owner of its mount point.
RUN mkdir -p /var/lib/verbatim /etc/verbatim /run/verbatim /home/verbatim \
    && chown 10001:10001 /var/lib/verbatim /etc/verbatim /run/verbatim /home/verbatim
# The trusted counter runs from the same image, as another user with the orderer's group.
RUN mkdir -p /var/lib/verbatim-counter /run/verbatim-counter \
    && chown 10002:10001 /var/lib/verbatim-counter /run/verbatim-counter
USER 10001:10001
WORKDIR /home/verbatim
# API, other orderers, metrics
EXPOSE 8001 7001 8101
# Not readiness: an engine that restarts unhealthy containers would do so while there is no quorum.
HEALTHCHECK --interval=30s --timeout=10s --start-period=5m CMD ["verbatim", "probe", "--live"]
# The options are those of cli/machine/launch.ts. Node 20 does not start with --disable-sigusr1, so the
# shell tries that option first. Then it replaces itself by Node.
CMD ["sh", "-c", "if node --disable-sigusr1 --version >/dev/null 2>&1; then set -- --disable-sigusr1 \"$@\"; fi; exec node \"$@\"", \
     "node", "--enable-source-maps", "--max-semi-space-size=4", "--v8-pool-size=1", "--no-memory-reducer", "/opt/verbatim/out/orderer/main.js"]
