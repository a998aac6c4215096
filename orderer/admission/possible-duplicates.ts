/**
 * The rare way through admission: envelopes that may be in the chain already. Only the ledger can tell, so they wait for
 * it. An envelope that is found there gets its place, and any other one is admitted or rejected as usual.
 */
import type { RejectionCode } from '../../api/formats/json-types.ts';
import { validationCodes } from '../../ledger/envelope-rule.ts';
import { admitConfig, admitRun, scanList } from './admit-rows.ts';
import {
  type ChainLookup,
  findConflicts,
  findPlaces,
  selectSuspectedRows,
} from './chain-lookup.ts';
import type { AdmissionDependencies } from './dependencies.ts';
import type { Submission } from './submission-queue.ts';
import type { SubmissionResult } from './submission-result.ts';

/** True for a list that this orderer submits again, and that may be in a block that it cannot search. */
export function mayBePruned({ searchedHeight }: Submission, chain: ChainLookup): boolean {
  return searchedHeight !== undefined && searchedHeight < chain.firstSearchable();
}

/**
 * `defects`: the rows to look up, each with the code that rejects it if the chain lacks it. If the epoch ends during the
 * lookups, it returns the rows that the chain lacks, which the next config must validate. Otherwise it returns none.
 */
export async function admitPossibleDuplicates(
  dependencies: AdmissionDependencies,
  submission: Submission,
  defects: ReadonlyMap<number, RejectionCode | undefined>,
  result: SubmissionResult,
  hasEpochEnded: () => boolean,
): Promise<readonly number[]> {
  const { chain, rows } = dependencies;
  const { list, options } = submission;
  const searchedHeight = chain.storedHeight();
  const suspected = selectSuspectedRows(chain, [...defects.keys()], result);
  const { places } = await findPlaces(chain, suspected, result);
  const orderedRows = new Set(places.map(([row]) => row));
  const newRows = [...defects.keys()].filter((row) => !orderedRows.has(row));
  for (const [row, place] of places) result.markOrdered(row, place);
  const conflicts = await findConflicts(chain, list, places, options.timeoutMs);
  // A defect hides a conflict, unless `api-adapter/final-rejections.ts` finds that the creator has signed the envelope.
  for (const { row, place, code } of conflicts)
    result.reject(row, code === 'identity-conflict' ? (defects.get(row) ?? code) : code, place);
  if (newRows.length === 0 || hasEpochEnded()) return newRows;
  // Blocks may have been pruned during the lookups.
  if (mayBePruned(submission, chain)) {
    for (const row of newRows) result.reject(row, 'pruned');
    return [];
  }
  // Other lists have overwritten `rows` meanwhile.
  scanList(dependencies, list);
  const isValid = (row: number): boolean =>
    defects.get(row) === undefined && rows.code[row] === validationCodes.valid;
  for (let at = 0; at < newRows.length; at++) {
    const row = newRows[at]!;
    const defect = defects.get(row);
    if (defect !== undefined) result.reject(row, defect);
    else if (isValid(row)) {
      let end = row + 1;
      for (; newRows[at + 1] === end && isValid(end); at++) end++;
      admitRun(dependencies, list, row, end, result, searchedHeight);
    } else admitConfig(dependencies, list, row, result, true);
  }
  dependencies.runTurn();
  return [];
}
