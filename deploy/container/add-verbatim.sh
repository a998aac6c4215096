#!/bin/sh
# Copies what runs from a built checkout, the current folder, to the new folder $1.
set -eu
target=$1
mkdir "$target"
# Without the tools for development, and those that compile an installed package.
packages=$(node -p '
  const tools = /\/(@swc|esbuild-wasm|node-addon-api|node-api-headers)(\/|$)/;
  Object.entries(require("./package-lock.json").packages)
    .filter(([path, { dev }]) => path !== "" && !dev && !tools.test(path) && fs.existsSync(path))
    .map(([path]) => path)
    .join(" ")')
# shellcheck disable=SC2086
cp --parents -R $packages LICENSE package.json deploy/container/verbatim.sh deploy/container/orderer.sh deploy/container/member.sh \
  out/api out/base out/bench out/bundles out/cli out/client out/coordination out/counter out/deploy out/fabric \
  out/ledger out/native out/orderer out/package out/proofs out/rdma-binding \
  rdma-binding/build/rdma.node native/build/native.node "$target"

cd "$target"
# Sources and types of packages, and their addons for other systems.
rm -rf node_modules/classic-level/deps
find node_modules -path '*/prebuilds/*' -prune ! -name "linux-$(node -p process.arch)" -exec rm -rf {} +
find node_modules -type f \( -name '*.ts' -o -name '*.map' -o -name '*.musl.node' -o -name '*.bare' \) -delete
chmod -R u=rwX,go=rX .
chmod 755 deploy/container/*.sh
