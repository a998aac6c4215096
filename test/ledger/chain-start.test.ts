import t from 'tap';
import { verifyChainStart } from '../../client/light/chain-start.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { keptBlocks } from '../../orderer/epoch/config-history.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { toNewBlock } from '../support/unsigned-chain.ts';

/** The config blocks are 3, 4 and 8. */
function createChain(): SignedChain {
  const chain = new SignedChain(4);
  for (let number = 1; number < 12; number++) {
    if ([3, 4, 8].includes(number)) chain.reconfigure(4);
    else chain.extend(`${number}`);
  }
  return chain;
}
const { blocks } = createChain();

function verify(oldest: number, read: (number: number) => Uint8Array | undefined) {
  const genesis = readGenesis(crypto, blocks[0]!);
  return verifyChainStart({ crypto, ...genesis }, 1, oldest, async (number) => read(number));
}

t.test('chain start: every block can be verified by the kept ones alone', async (t) => {
  for (let oldest = 1; oldest < blocks.length; oldest++) {
    const kept = keptBlocks(
      [0, 3, 4, 8].filter((number) => number <= oldest),
      oldest,
    );
    const start = await verify(oldest, (number) =>
      number >= oldest || kept.includes(number) ? blocks[number] : undefined,
    );
    if (typeof start === 'string') throw new Error(start);
    t.same(start.previousHash, toNewBlock(blocks[oldest - 1]!).headerHash);
    t.strictSame([0, ...start.kept.map(({ number }) => number)], kept);
    t.strictSame(
      start.configs.map(({ block }) => block),
      [3, 4, 8].filter((n) => n < oldest),
    );
  }
});

t.test('chain start: a missing, changed or foreign block is an error', async (t) => {
  const foreign = createChain().blocks;
  for (const wrong of [2, 3, 4, 7, 8, 10]) {
    const changed = blocks[wrong]!.slice();
    changed[20]! ^= 1;
    for (const block of [undefined, changed, foreign[wrong], blocks[wrong - 1]]) {
      const start = await verify(10, (number) => (number === wrong ? block : blocks[number]));
      t.type(start, 'string', `block ${wrong}`);
    }
  }
  t.match(await verify(10, (number) => foreign[number]), /^block 2 .*invalid signature/);
});
