import { type Evidence, verifyEvidence } from '../../ledger/verify/evidence.ts';
import type { Reader } from '../ask/reader.ts';
import { parseJson, type ResponseContent, ResponseError } from '../transport/request.ts';

/** Copies only the known members, so that no item is nested too deeply to be compared or printed. */
function parseEvidence({ body }: ResponseContent): Evidence[] {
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

/** Returns each item once. Those that are not valid are left out. */
export async function readEvidence(reader: Reader): Promise<Evidence[]> {
  const { trust, genesis } = reader.trustedChain;
  const lists = await reader.ask(
    async (turn) => parseEvidence(await reader.get(turn, 'evidence')),
    {
      subject: 'that there is no further evidence',
      isEnough: ({ length }) => length >= reader.neededCount,
      isComplete: ({ length }) => length === reader.orderers.length,
    },
  );
  // A correct orderer has only valid items, so a flood of false ones costs one verification.
  const validPartOf = (list: Evidence[]): Evidence[] => {
    const end = list.findIndex((item) => !verifyEvidence(trust.crypto, item, genesis.bytes).ok);
    return end < 0 ? list : list.slice(0, end);
  };
  // Short lists come first, so that a flood of items delays no others.
  const items = lists.sort((a, b) => a.length - b.length).flatMap(validPartOf);
  return [...new Map(items.map((item) => [JSON.stringify(item), item])).values()];
}
