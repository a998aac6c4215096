/** Names simulation runs, and selects those of a batch. */
import { type FaultModelName, faultModelNames } from '../../ledger/fault-model.ts';
import { isPlacement, singleAttackPlacements } from './byzantine/placement.ts';
import type { FaultModelChoice } from './fault-models.ts';
import {
  type FaultProfileName,
  faultProfileOf,
  faultProfiles,
  type RunKind,
} from './fault-profiles.ts';

export type Run = {
  readonly kind: RunKind;
  readonly seed: bigint;
  readonly faultModel: FaultModelName;
  /** Only with given strategies: true to measure what they cost, without other faults. */
  readonly isTimed?: boolean;
};

/** The arguments of `npm run sim` that repeat a run. */
export function replayArgumentsOf({ kind, seed, faultModel, isTimed }: Run): string {
  const run = `--seed ${seed}${faultModel === 'byzantine' ? '' : ` --fault-model ${faultModel}`}`;
  if (kind === 'swarm') return run;
  return `${run} ${isPlacement(kind) ? '--byzantine' : '--profile'} ${kind}${isTimed ? ' --timed' : ''}`;
}

/** The fault models of a choice in which this kind of run exists. */
export function faultModelsFor(kind: RunKind, choice: FaultModelChoice): FaultModelName[] {
  const { faultModels: possible = faultModelNames } = faultProfileOf(kind);
  return possible.filter((faultModel) => choice === 'mixed' || faultModel === choice);
}

/** The run of a seed. With `mixed`, consecutive seeds have the fault models in turn. */
export function runOf(kind: RunKind, seed: bigint, choice: FaultModelChoice): Run {
  const candidates = faultModelsFor(kind, choice);
  return { kind, seed, faultModel: candidates[Number(seed % BigInt(candidates.length))]! };
}

/**
 * Runs without end: each profile in each of these fault models in turn. After each round of a model
 * come `attacksPerRound` of its Byzantine strategies.
 */
export function* endlessRuns(
  models: readonly FaultModelName[],
  firstSeed: bigint,
  {
    attacksPerRound,
    omitted = [],
  }: { attacksPerRound: number; omitted?: readonly FaultProfileName[] },
): Generator<Run> {
  const profiles = (Object.keys(faultProfiles) as FaultProfileName[]).filter(
    (name) => !omitted.includes(name),
  );
  let seed = firstSeed;
  for (let round = 0; ; round++) {
    for (const faultModel of models) {
      const placements = singleAttackPlacements(faultModel);
      const attacks = Array.from(
        { length: attacksPerRound },
        (_, i) => round * attacksPerRound + i,
      ).flatMap((index) => placements[index % placements.length] ?? []);
      for (const kind of [...profiles, ...attacks])
        if (faultModelsFor(kind, faultModel).length > 0)
          yield { kind, faultModel, seed: seed++ % 2n ** 64n };
    }
  }
}

/** The runs with which `npm run mutants` searches for a planted bug, the same ones each time. */
export function runsForMutants(models: readonly FaultModelName[]): Generator<Run> {
  return models.every((model) => model === 'byzantine')
    ? endlessRuns(models, 0n, {
        attacksPerRound: 0,
        omitted: [
          'large',
          'largest',
          'wide-area',
          'power-cuts',
          'models',
          'search',
          'consortium',
          'proofs',
        ],
      })
    : endlessRuns(models, 1n, {
        attacksPerRound: 8,
        omitted: ['large', 'largest', 'wide-area', 'calm', 'search', 'consortium', 'proofs'],
      });
}
