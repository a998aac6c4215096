# The parts of CI. `.ci/run` reads this file.

# The two lanes run at the same time. Many tests of real orderers wait for timers, and the side lane uses the cores
# meanwhile.
#
# The parts before and after the lanes have the machine to themselves. Emulated orderers that lack CPU time drop each
# other for silence, and the budget counts more system calls under load. The others keep all cores busy for minutes, so
# they would gain nothing in a lane, and real orderers beside them would run into their timeouts.
first_parts=(check verbs test)
main_lane=(promises files engines)
side_lane=(package history native liars search)
last_parts=(simulations enumeration coverage mutants extremes budget)

usual_parts=(check test promises history)

# The long files that every run has. They guard the promises and the released formats.
promise_tests=(
  cluster/{upgrade,released-formats,power-cuts,answered-transactions,crashes,same-answers,sidecar.test}
  simulation/{read-index,search,stale-censorship-hybrid} client/{search,verified-reads} cli/{faulty-orderers,single-url}
)
# The part `coverage` runs these.
covered_tests=(consensus/ twins/ counter/counter)

# It seeds the samples of faults and mutants, so that all have their turn.
commit=$((16#$(git rev-parse --short=12 HEAD 2>/dev/null || echo 1)))

# `tests` takes the counts that a command prints, and `step` counts a command as one test.

part_check() {
  step 'linter and type checker' npm run --silent check
  step 'committed types of the package' git diff --exit-code --stat -- package/index.d.ts
}
part_test() { tests 'the main job' npm test; }
part_promises() {
  tests 'the promises, the released formats, and all short files' npm test -- --except-main --short "${promise_tests[@]}"
}
part_files() {
  local others=("${promise_tests[@]}" "${covered_tests[@]}" cluster/{budget,extremes})
  tests 'the other long files' npm test -- --except-main --long "${others[@]/#/--except=}"
}
# It runs several networks at once, and keeps both cores busy by itself.
part_engines() { tests 'the manual on Docker and Kubernetes' npm test -- built/; }
# Its orderers have up to 24 channels each, and it exceeds the time limit of a file if it gets only half a core.
part_extremes() { tests 'the extremes of all settings' npm test -- cluster/extremes; }
part_budget() { tests 'the budget of a decision' npm test -- cluster/budget; }
# Real orderers under faults, in each fault model.
part_history() { tests 'histories of real orderers' npm run --silent history -- --minutes 3 --seed "$commit"; }
# The seeds are fixed, so that a change is judged by what it does. `npm run soak` runs new ones.
part_search() { step '100 runs of the search' npm run --silent search -- --seeds 1..100; }
part_enumeration() { step 'the first round of the enumeration' npm run --silent enumerate -- --except large-lists; }
part_simulations() {
  step '10,000 schedules of twins' npm run --silent twins
  # `simulation/simulate` has the seeds before these.
  step '96 simulation runs' npm run --silent sim -- --seeds 25..120 --fault-model mixed
  step '30 runs with a transparency log' npm run --silent sim -- --seeds 1..30 --profile proofs --fault-model mixed
  step '30 runs with lost ledgers' npm run --silent sim -- --seeds 1..30 --profile lost-ledgers --fault-model mixed
  step '12 runs on narrow links' npm run --silent sim -- --seeds 1..12 --profile narrow-links --fault-model mixed
  step '20 runs with keys in devices' npm run --silent sim -- --seeds 1..20 --profile keys --fault-model mixed
  step 'each Byzantine strategy in each role' npm run --silent byzantine -- --fault-model mixed
}
part_coverage() { tests 'the consensus core, with its branch coverage' npm run --silent coverage; }
part_liars() { tests 'a sample of lies over HTTP' npm run --silent http-liar -- healthy --minutes 1.5; }
part_mutants() { step 'a sample of mutants' npm run --silent mutants -- --sample 9 --seed "$commit"; }
part_package() { tests 'a release: build, install, run' npm run --silent test:package; }
part_native() { tests 'C++ under sanitizers, and fuzzers' npm run --silent test:native -- 10; }
part_verbs() { tests 'RDMA device in a virtual machine' npm run --silent test:verbs; }
