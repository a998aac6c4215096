/** The headers in JSON that an orderer reads from another one. */
import { strict as assert } from 'node:assert';
import { toHex } from '../../../base/text.ts';
import { decodeHeaders } from '../../../client/transport/remote-chain.ts';
import { headerDer } from '../../../ledger/block.ts';
import type { BlockHeader } from '../../../ledger/types.ts';
import type { Target } from '../target.ts';

const countMax = 100;
const oddValues = [null, -1, '', '1e3', ['7'], { toString: 0 }, '9'.repeat(16), 'ab'.repeat(33)];

export const target: Target = {
  generate(random) {
    const [previousHash, dataHash] = [toHex(random.bytes(32)), toHex(random.bytes(32))];
    const valid = { number: '7', previousHash, dataHash };
    const odd = random.pick<unknown>(oddValues);
    const changed = { ...valid, [random.pick([...Object.keys(valid), 'other'])]: odd };
    const list = [...Array(random.pick([0, 2, 2 * countMax])).fill(valid), changed];
    return Buffer.from(JSON.stringify(random.pick<unknown>([valid, changed, list, [odd]])));
  },
  run(input) {
    let headers: BlockHeader[] = [];
    try {
      headers = decodeHeaders(input, countMax);
    } catch (error) {
      assert.match((error as Error).message, /^the response /);
    }
    assert(headers.length <= countMax);
    for (const header of headers) {
      assert(Number.isSafeInteger(header.number) && header.number >= 0);
      assert(header.previousHash.length <= 32 && header.dataHash.length <= 32);
      headerDer(header);
    }
  },
  stepsPerByteMax: 10,
  stepsFixedMax: 2_000,
};
