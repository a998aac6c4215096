#!/usr/bin/env bash
# Measures RDMA on this machine, from a single register to whole orderers (`npm run bench:rdma`).
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
build=$(mktemp -d)
trap 'rm -rf "$build"' EXIT

native=rdma-binding/native
"${CXX:-c++}" -std=c++20 -O2 -fPIC -shared -pthread -fno-exceptions -DNODE_ADDON_API_DISABLE_CPP_EXCEPTIONS \
  -isystem node_modules/node-api-headers/include -isystem node_modules/node-addon-api \
  bench/rdma/busy-polling.cc $native/rdma/*.cc $native/providers/{*,*/*}.cc -o "$build/busy-polling.node"

show() { printf '\n%s\n' "$1" && node "${@:2}"; }
cli=out/deploy/cli.js
show 'Providers without the event loop of Node' out/bench/rdma/busy-polling.js "$build/busy-polling.node"
show 'Registers between two Node processes that sleep while there is nothing to read' $cli bench lines --duration 2
show 'Messages of the protocol, sent in three ways' $cli bench lanes --replicas 4,7
show 'Four orderers, one transaction at a time' $cli bench --one-in-flight --durability memory --warmup 40
show 'Four orderers at full load, over shared memory' $cli bench
show 'Four orderers at full load, over TCP' $cli bench --provider tcp
