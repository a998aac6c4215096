/** The JSON of a claim, and the check of types that commands apply to the reports of orderers. */
import { strict as assert } from 'node:assert';
import { hasTypesOf } from '../../../api/formats/json-schema.ts';
import { claim as schema } from '../../../api/formats/json-types.ts';
import { attempt } from '../../../base/attempt.ts';
import { toHex } from '../../../base/text.ts';
import { readClaim } from '../../../client/transport/http-source.ts';
import { claimMessage } from '../../../ledger/claim.ts';
import type { Target } from '../target.ts';

export const target: Target = {
  generate(random) {
    const [tip, history] = [toHex(random.bytes(32)), toHex(random.bytes(32))];
    const address = 'a b'.repeat(random.pick([0, 1, 2_000]));
    const claim = {
      id: 1,
      height: '9',
      tip,
      oldest: '0',
      lastConfigBlock: '2',
      history,
      address,
      signature: '',
    };
    const odd = random.pick<unknown>([null, 1.5, '1 2', [tip], {}, '3']);
    return Buffer.from(
      JSON.stringify({ ...claim, [random.pick([...Object.keys(claim), 'other'])]: odd }),
    );
  },
  run(input) {
    const json = attempt(() => JSON.parse(input.toString()));
    const isTyped = hasTypesOf(schema, json);
    const claim = attempt(() => readClaim(json));
    if (claim === undefined) return;
    assert(isTyped);
    const { id, height, tip, oldest, lastConfigBlock, history } = claim;
    const words = Buffer.from(claimMessage('0', claim)).toString().split(' ', 8).slice(2);
    assert.deepEqual(
      words,
      [`${id}`, height, tip, oldest, lastConfigBlock, history],
      'the signed text has one reading',
    );
  },
  stepsPerByteMax: 10,
  stepsFixedMax: 2_000,
};
