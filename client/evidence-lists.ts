/** Reads and merges the evidence of several orderers. The caller verifies each item. */
import type { Evidence } from '../ledger/verify/evidence.ts';
import { parseJson, type ResponseContent, ResponseError } from './request.ts';

/** Copies only the known members, so that no item is nested too deeply to be compared or printed. */
export function readEvidence({ body }: ResponseContent): Evidence[] {
  try {
    return parseJson<Evidence[]>(body).map(({ version, consenter, kind, statements, members }) => ({
      version: Number(version) as Evidence['version'],
      consenter: Number(consenter),
      kind: `${kind}`,
      statements: statements.map(({ signed, signature }) => ({
        signed: `${signed}`,
        signature: `${signature}`,
      })),
      members: { configBlock: `${members.configBlock}`, blocks: members.blocks.map(String) },
    }));
  } catch {
    throw new ResponseError('the response is not a list of evidence');
  }
}

/** Returns each item once. Short lists come first, so that a flood of items delays no others. */
export function mergeEvidence(lists: Iterable<Evidence[]>): Evidence[] {
  const items = [...lists].sort((a, b) => a.length - b.length).flat();
  return [...new Map(items.map((item) => [JSON.stringify(item), item])).values()];
}
