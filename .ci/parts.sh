# The parts of CI: what each runs, and when. `.ci/run` reads this file.

constant_parts=(check promises history protocol core mutants cluster)
other_parts=(simulations operations consortium deployment manual bench package native verbs built)
declare -A folders_of=(
  [simulations]='base cli client counter ledger orderer proofs test/consensus test/simulation test/support test/twins :!*.md'
  [operations]='cli client coordination fabric ledger proofs orderer/host orderer/reconfiguration orderer/recovery orderer/restart test/cluster test/killed-commands test/support'
  [consortium]='api base cli client ledger orderer deploy/systemd docs/consortium.md test/cluster/*consortium* test/cluster/manual-site.ts test/support'
  [deployment]='deploy Dockerfile cli/volume docs/containers.md docs/monitoring.md docs/proxies.md test/deployment'
  [manual]='README.md docs :!docs/performance.md cli deploy/systemd test/cluster/manual*'
  [bench]='bench test/bench test/cluster/bench*'
  [package]='package package.json package-lock.json deploy/*.mjs client native rdma-binding test/package :!*.md'
  [native]='native rdma-binding test/native :!*.md'
  [verbs]='rdma-binding orderer/transport test/vm test/conformance :!*.md'
  [built]='Dockerfile .dockerignore package-lock.json deploy docs/kubernetes.md test/built'
)
# It seeds the samples of faults and mutants, so that all have their turn.
commit=$((16#$(git rev-parse --short=12 HEAD 2>/dev/null || echo 1)))

# `tests` takes the counts that a command prints, and `step` counts a command as one test.

part_check() {
  step 'linter and type checker' npm run --silent check
  step 'committed types of the package' git diff --exit-code --stat -- package/index.d.ts
}
promise_tests=(cluster/{upgrade,released-formats,power-cuts})
operation_tests=(
  cluster/{backup,coordination-commands,dashboard,fabric-restart,four-hosts,hosts,interrupted-changes}
  cluster/{lost-orderers,network-channels,operator-restart,other-languages,pruning,remote-administration}
  cluster/{killed-commands,two-chains,unreadable-files,zookeeper-migration}
)
consortium_tests=(cluster/consortium cluster/manual-consortium)
bench_tests=(cluster/bench bench/fabric)
covered_tests=(consensus twins counter/counter)

part_promises() { tests 'upgrade, released formats and power cuts' npm test -- "${promise_tests[@]}"; }
part_core() {
  local others=(cluster/ deployment/ "${bench_tests[@]}" "${covered_tests[@]}")
  tests 'the consensus core, with its branch coverage' npm run --silent coverage
  tests 'the other tests that run side by side' npm test -- --all "${others[@]/#/--except=}"
}
part_cluster() {
  local others=("${promise_tests[@]}" "${operation_tests[@]}" "${consortium_tests[@]}" "${bench_tests[@]}" cluster/manual)
  tests 'tests of real orderers, one at a time' npm test -- cluster/ "${others[@]/#/--except=}"
}
part_operations() { tests 'procedures of operators, one at a time' npm test -- "${operation_tests[@]}"; }
part_consortium() { tests 'a consortium, and its guide as pasted' npm test -- "${consortium_tests[@]}"; }
part_deployment() { tests 'the files for deployment' npm test -- deployment/; }
part_manual() { tests 'the steps of the manual, as pasted' npm test -- cluster/manual --except=consortium; }
part_bench() { tests 'benchmarks with real servers' npm test -- "${bench_tests[@]}"; }
part_package() { step 'package: pack, install, run' npm run --silent test:package; }
part_verbs() { tests 'RDMA device in a virtual machine' npm run --silent test:verbs; }
part_built() { tests 'the built images, and the chart with a real API server' npm test -- built/; }
part_native() { tests 'C++ under sanitizers, and fuzzers' npm run --silent test:native -- 10; }
# The seeds are fixed, so that a change is judged by what it does. `npm run soak` runs new ones.
part_protocol() {
  step '100 runs of the search' npm run --silent search -- --seeds 1..100
  step 'the first round of the enumeration' npm run --silent enumerate -- --except large-lists
}
part_simulations() {
  step '10,000 schedules of twins' npm run --silent twins
  step '120 simulation runs' npm run --silent sim -- --seeds 1..120 --fault-model mixed
  step '30 runs with a transparency log' npm run --silent sim -- --seeds 1..30 --profile proofs --fault-model mixed
  step '20 runs with keys in devices' npm run --silent sim -- --seeds 1..20 --profile keys --fault-model mixed
  step 'each Byzantine strategy in each role' npm run --silent byzantine -- --fault-model mixed
}
# Real orderers under faults, in each fault model, and their clients with one orderer that lies.
part_history() {
  tests 'histories of real orderers' npm run --silent history -- --minutes 3 --seed "$commit"
  tests 'a sample of lies over HTTP' npm run --silent http-liar -- healthy --minutes 1.5
}
part_mutants() { step 'a sample of mutants' npm run --silent mutants -- --sample 8 --seed "$commit"; }
