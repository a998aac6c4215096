/** How a restart finds out whether a ledger is the beginning of a longer chain. */

import t from 'tap';
import { toBase64, toHex } from '../../base/text.ts';
import { encodeBlock, headerHash } from '../../ledger/block.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { empty } from '../../ledger/protobuf.ts';
import { readEarlierTips } from '../../orderer/restart/operator/choose-chain.ts';
import type { Shown } from '../../orderer/restart/operator/survey-types.ts';
import { headersPerAnswer } from '../../orderer/restart/steps.ts';

t.test('restart: reads the headers of a long chain as far as any holder serves them', async (t) => {
  const height = 2.5 * headersPerAnswer;
  const [tips, blocks]: [Uint8Array[], string[]] = [[empty], []];
  for (let number = 0; number < height; number++) {
    const header = { number, previousHash: tips[number]!, dataHash: new Uint8Array(32) };
    tips.push(headerHash(nodeCrypto.sha256, header));
    blocks.push(toBase64(encodeBlock({ header, data: [], metadata: [] })));
  }
  const holderFrom = (oldest: number) => {
    const ask = async ({ number = 0 }) => ({
      blocks: blocks.slice(oldest, number).slice(-headersPerAnswer),
    });
    return { height, tip: toHex(tips[height]!), contact: { ask } } as unknown as Shown;
  };
  const read = (...oldest: number[]) => readEarlierTips(nodeCrypto, oldest.map(holderFrom), [1, 7]);
  t.strictSame([...(await read(7)).keys()], [height, 7]);
  t.equal((await read(height - 3, 0)).get(1), toHex(tips[1]!));
});
