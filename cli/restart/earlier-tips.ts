/** Follows the hashes of a chain back from its tip. A certificate alone does not show to which chain a block belongs. */
import { attempt } from '../../base/attempt.ts';
import { fromBase64, toHex } from '../../base/text.ts';
import { headerHash, parseBlockHeader } from '../../ledger/block.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { refusalOf } from '../../orderer/restart/restart-plan.ts';
import { headersPerAnswer } from '../../orderer/restart/steps.ts';
import type { Shown } from './survey-types.ts';

/** The tips that the chain of these holders had at these heights, as far back as one of them serves true headers. */
export async function readEarlierTips(
  { sha256 }: Crypto,
  holders: readonly Shown[],
  heights: readonly number[],
): Promise<Map<number, string>> {
  let { height, tip } = holders[0]!;
  const tips = new Map([[height, tip]]);
  const contacts = [...new Set(holders.map(({ contact }) => contact))];
  while (contacts.length > 0 && height > Math.min(...heights)) {
    const number = height;
    const { blocks } = await contacts[0]!.ask({ kind: 'headers', number }).catch(refusalOf);
    const headers = attempt(() => [...blocks!].map((each) => parseBlockHeader(fromBase64(each)!)));
    for (const header of headers?.reverse() ?? []) {
      if (header === undefined || toHex(headerHash(sha256, header)) !== tip) break;
      [height, tip] = [height - 1, toHex(header.previousHash)];
      if (heights.includes(height)) tips.set(height, tip);
    }
    if (number - height < headersPerAnswer) contacts.shift();
  }
  return tips;
}
