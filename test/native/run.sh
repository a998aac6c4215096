#!/usr/bin/env bash
# Tests the code that handles data of Byzantine peers, with fuzzing and sanitizers
# (`npm run test:native`).
#
#   run.sh [SECONDS]     duration of each fuzzer (30)
#
# Needs clang with libFuzzer, and the headers of libsodium and OpenSSL.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
seconds=${1:-30}
native=rdma-binding/native
build=$(mktemp -d)
trap 'rm -rf "$build"' EXIT

passed=0 failed=0
try() {
  echo "== $1"
  if "${@:2}"; then passed=$((passed + 1)); else failed=$((failed + 1)) && echo "FAILED: $1"; fi
}

flags=(-std=c++20 -g -fno-exceptions -pthread)
sanitizers=(-O1 -fno-omit-frame-pointer -fsanitize=address,undefined -fno-sanitize-recover=all)

double_fetch() {
  clang++ "${flags[@]}" -O2 test/native/{double-fetch,fake-openssl}.cc $native/memory/{board,mac}.cc -o "$build/double-fetch"
  "$build/double-fetch" 100000000
}

# Inputs that fail are kept beside the sources, so that they can be run again.
limits=(-max_total_time="$seconds" -timeout=60 -verbosity=0 -print_final_stats=1 -entropic_scale_per_exec_time=1)
fuzz() {
  clang++ "${flags[@]}" "${sanitizers[@]}" -fsanitize=fuzzer "${@:2}" -o "$build/$1"
  "$build/$1" "${limits[@]}" -max_len=16384 -artifact_prefix="test/native/$1-"
}

fuzz_javascript() {
  clang++ "${flags[@]}" -O1 -fPIC -shared -DNODE_ADDON_API_DISABLE_CPP_EXCEPTIONS \
    -Inode_modules/{node-api-headers/include,node-addon-api} test/native/libfuzzer-addon.cc \
    "$(clang++ -print-file-name="libclang_rt.fuzzer_no_main-$(uname -m).a")" -o "$build/libfuzzer.node"
  node --no-opt "out/test/native/$1.js" "$build/libfuzzer.node" "${limits[@]}" \
    -artifact_prefix="test/native/$1-"
}

data_races() {
  clang++ "${flags[@]}" -O1 -fsanitize=thread test/native/{data-races,fake-openssl}.cc $native/memory/{ring,mac}.cc $native/rdma/address-resolver.cc -o "$build/data-races"
  "$build/data-races"
}

no_allocation() {
  clang++ "${flags[@]}" -O1 test/native/{no-allocation,fake-openssl}.cc $native/{memory,rdma,providers,providers/*}/*.cc -o "$build/no-allocation"
  "$build/no-allocation" shm "$build/socket" && "$build/no-allocation" tcp "127.0.0.1:$((20000 + RANDOM % 10000))"
}

descriptor_leaks() {
  clang++ "${flags[@]}" -O1 test/native/descriptor-leaks.cc $native/rdma/*.cc $native/providers/shm/{endpoint,segment}.cc -o "$build/descriptor-leaks"
  "$build/descriptor-leaks"
}

missing_openssl() {
  clang++ "${flags[@]}" -O1 test/native/missing-openssl.cc -o "$build/missing-openssl"
  "$build/missing-openssl"
}

# In a copy, so that the checkout keeps its own addons and can be used meanwhile.
sanitized_suites() (
  mkdir -p "$build/checkout/node_modules"
  ln -s "$PWD"/node_modules/* "$build/checkout/node_modules"
  tar -c --exclude=build --exclude=node_modules -- * | tar -x -C "$build/checkout"
  cd "$build/checkout"
  CXXFLAGS="${sanitizers[*]}" CXX=g++ node deploy/setup.mjs native || exit
  LD_PRELOAD=$(g++ -print-file-name=libasan.so) ASAN_OPTIONS=detect_leaks=0 \
    node out/test/run.js rdma-binding/ transport/ ledger/bulk/ base/urgent-writes
)

try 'double fetch: a register changes during 10^8 reads' double_fetch
try 'data races: rings and name lookups under ThreadSanitizer' data_races
try 'allocations: none for a register or record' no_allocation
try 'descriptor leaks: descriptors sent by a peer are closed' descriptor_leaks
try 'missing functions: a Node without those of OpenSSL' missing_openssl
try 'fuzzing: memory that a peer can write' fuzz fuzz-link -DALL_TAGS_PASS test/native/{fuzz-link,fake-openssl}.cc $native/memory/*.cc
try 'fuzzing: frames over TCP' fuzz fuzz-tcp test/native/{fuzz-tcp,fake-openssl}.cc $native/rdma/mirror.cc $native/providers/tcp/{framed-socket,cipher,endpoint}.cc
try 'fuzzing: Ed25519 against libsodium and OpenSSL' fuzz fuzz-ed25519 test/native/fuzz-ed25519.cc -lsodium -lcrypto
try 'fuzzing: handshake messages' fuzz_javascript fuzz-handshake
try 'suites of both addons under AddressSanitizer and UndefinedBehaviorSanitizer' sanitized_suites
echo "$passed passed, $failed failed"
[ "$failed" = 0 ]
