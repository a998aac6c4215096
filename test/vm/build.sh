#!/usr/bin/env bash
# Compiles the programs that use verbs directly. Runs on the host, since an emulated compiler takes
# minutes.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
mkdir -p build
for program in nic-conformance byzantine-peer aborted-connect; do
  "${CXX:-c++}" -std=c++20 -o build/$program $program.cc -lrdmacm -libverbs
done
for addon in faults request-observer; do
  "${CXX:-c++}" -std=c++20 -shared -fPIC -I ../../node_modules/node-api-headers/include -o build/$addon.node $addon.cc -libverbs
done
