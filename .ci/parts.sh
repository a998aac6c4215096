# The parts of CI: what each runs, and when. `.ci/run` reads this file.

constant_parts=(check promises history protocol core mutants cluster)
other_parts=(simulations features operations consortium deployment manual bench package native verbs built)

promise_tests=(cluster/{upgrade,released-formats,power-cuts})
operation_tests=(
  cluster/{backup,coordination-commands,dashboard,fabric-restart,four-hosts,hosts,interrupted-changes}
  cluster/{lost-orderers,network-channels,operator-restart,other-languages,pruning,remote-administration}
  cluster/{killed-commands,mounted-folder,two-chains,unreadable-files,zookeeper-migration}
)
# Slow tests of single features. The promises have other tests, which stay in the constant parts.
feature_tests=(
  backup/commands cli/{anchor-files,cli,fabric.test,network,submit-lines,supervisor}
  coordination/{import-ensemble,zookeeper-comparison} dashboard/{connection,members,ordering,pages,reference}
  fabric/{ingress,main.test,renewed-key,rest/} fabric/channels/{operation,providers,registrar}
  fabric/network/{change-consenters,create-network} ledger/store/migration
  orderer/{channel-threads,disk-limit-load,start-errors} scrub/every-file
  cluster/{access,applications,audit-log,channels,coordination-clients,coordination-gateway,fabric-envelopes}
  cluster/{disk-limit,fabric-expiry,fabric-fault-models,fabric-hsm,network.test,restored-service,scrub,tcp}
)
simulator_tests=(simulation/{costs,enumeration/part,simulate})
consortium_tests=(cluster/consortium cluster/manual-consortium)
bench_tests=(cluster/bench bench/fabric)
package_tests=(ci/record ci/release ci/workflows)
covered_tests=(consensus twins counter/counter)

files_of() { printf 'test/%s*.test.ts ' "${@%.test}"; }

# One of `other_parts` runs when one of its triggers has changed. A folder stands for its files without pages (.md)
# and test files (.test.ts), which are named apart. `test/ci/triggers.test.ts` fails if a part uses any other file.
#
# Each part imports or starts most of the product, so all of the product is a trigger of each.
common_triggers='
  api base bench cli client coordination counter deploy fabric ledger native orderer package proofs rdma-binding
  .ci/parts.sh .ci/set-up.sh .npmrc package.json package-lock.json tsconfig.json docs/examples
  test/run.ts test/support test/support/programs.ts test/fabric test/ledger test/vectors'
declare -A triggers_of=(
  [simulations]="$(files_of "${simulator_tests[@]}") test/consensus test/proofs test/simulation test/twins"
  [features]="$(files_of "${feature_tests[@]}") test/api test/cli test/cluster test/conformance test/coordination
    test/dashboard test/deployment test/orderer test/recovery test/scrub test/simulation
    docs/audit-log.md docs/other-languages.md"
  [operations]="$(files_of "${operation_tests[@]}") test/cluster test/coordination test/dashboard test/examples
    test/killed-commands docs/zookeeper-migration.md"
  [consortium]="$(files_of "${consortium_tests[@]}") test/cluster test/killed-commands docs/consortium.md"
  [deployment]="$(files_of deployment/) test/deployment Dockerfile LICENSE
    docs/coordination-deployment.md docs/fault-models.md docs/monitoring.md"
  [manual]="$(files_of cluster/manual) test/cluster
    docs/backup.md docs/coordination-deployment.md docs/operations.md docs/tour.md"
  [bench]="$(files_of "${bench_tests[@]}") test/coordination"
  [package]="$(files_of "${package_tests[@]}") test/ci test/deployment test/package
    .ci/run .ci/release.mjs .github .gitignore CHANGELOG.md"
  [native]="$(files_of rdma-binding/ transport/ ledger/bulk/ base/urgent-writes)
    test/conformance test/consensus test/deployment test/native test/rdma-binding test/transport"
  [verbs]="$(files_of vm/) test/cluster test/conformance test/deployment test/support/seeded-random.ts test/vm"
  [built]="$(files_of built/) test/built test/deployment .dockerignore Dockerfile LICENSE
    docs/coordination-deployment.md docs/kubernetes.md"
)

# Prints the files that are triggers of a part, each with a zero byte after it.
list_triggers() {
  local triggers trigger named_apart='\.(md|test\.ts)$'
  read -rd '' -a triggers <<<"$common_triggers ${triggers_of[$1]}"
  for trigger in "${triggers[@]}"; do
    git ls-files -z --cached --others --exclude-standard -- "$trigger" 2>/dev/null |
      if [[ $trigger =~ $named_apart ]]; then cat; else grep -zvE "$named_apart" || true; fi
  done
}

# It seeds the samples of faults and mutants, so that all have their turn.
commit=$((16#$(git rev-parse --short=12 HEAD 2>/dev/null || echo 1)))

# `tests` takes the counts that a command prints, and `step` counts a command as one test.

part_check() {
  step 'linter and type checker' npm run --silent check
  step 'committed types of the package' git diff --exit-code --stat -- package/index.d.ts
}
part_promises() { tests 'upgrade, released formats and power cuts' npm test -- "${promise_tests[@]}"; }
part_core() {
  local others=(cluster/ deployment/ "${bench_tests[@]}" "${package_tests[@]}" "${covered_tests[@]}")
  others+=("${feature_tests[@]}" "${simulator_tests[@]}")
  tests 'the consensus core, with its branch coverage' npm run --silent coverage
  tests 'the other tests that run side by side' npm test -- --all "${others[@]/#/--except=}"
}
part_cluster() {
  local others=("${promise_tests[@]}" "${operation_tests[@]}" "${consortium_tests[@]}" "${bench_tests[@]}")
  others+=("${feature_tests[@]}" cluster/manual)
  tests 'tests of real orderers, one at a time' npm test -- cluster/ "${others[@]/#/--except=}"
}
part_features() { tests 'commands, dashboard, Fabric and other features' npm test -- "${feature_tests[@]}"; }
part_operations() { tests 'procedures of operators, one at a time' npm test -- "${operation_tests[@]}"; }
part_consortium() { tests 'a consortium, and its guide as pasted' npm test -- "${consortium_tests[@]}"; }
part_deployment() { tests 'the files for deployment' npm test -- deployment/; }
part_manual() { tests 'the steps of the manual, as pasted' npm test -- cluster/manual --except=consortium; }
part_bench() { tests 'benchmarks with real servers' npm test -- "${bench_tests[@]}"; }
part_package() {
  tests 'the refusals of a release, and the workflows' npm test -- "${package_tests[@]}"
  tests 'a release: build, install, run' npm run --silent test:package
}
part_verbs() { tests 'RDMA device in a virtual machine' npm run --silent test:verbs; }
part_built() { tests 'the built images, and the chart with a real API server' npm test -- built/; }
part_native() { tests 'C++ under sanitizers, and fuzzers' npm run --silent test:native -- 10; }
# The seeds are fixed, so that a change is judged by what it does. `npm run soak` runs new ones.
part_protocol() {
  step '100 runs of the search' npm run --silent search -- --seeds 1..100
  step 'the first round of the enumeration' npm run --silent enumerate -- --except large-lists
}
part_simulations() {
  tests 'the simulator itself' npm test -- "${simulator_tests[@]}"
  step '10,000 schedules of twins' npm run --silent twins
  step '120 simulation runs' npm run --silent sim -- --seeds 1..120 --fault-model mixed
  step '30 runs with a transparency log' npm run --silent sim -- --seeds 1..30 --profile proofs --fault-model mixed
  step '30 runs with lost ledgers' npm run --silent sim -- --seeds 1..30 --profile lost-ledgers --fault-model mixed
  step '20 runs with keys in devices' npm run --silent sim -- --seeds 1..20 --profile keys --fault-model mixed
  step 'each Byzantine strategy in each role' npm run --silent byzantine -- --fault-model mixed
}
# Real orderers under faults, in each fault model, and their clients with one orderer that lies.
part_history() {
  tests 'histories of real orderers' npm run --silent history -- --minutes 3 --seed "$commit"
  tests 'a sample of lies over HTTP' npm run --silent http-liar -- healthy --minutes 1.5
}
part_mutants() { step 'a sample of mutants' npm run --silent mutants -- --sample 8 --seed "$commit"; }
