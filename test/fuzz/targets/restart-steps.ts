/** The requests of an operator's restart, which a liar with the operator's token can write. */
import { strict as assert } from 'node:assert';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { encodeRequest, parseRequest, stepKinds } from '../../../orderer/restart/steps.ts';
import type { Target } from '../target.ts';

export const target: Target = {
  generate(random) {
    const blocks = Array.from({ length: random.pick([0, 1, 1_000]) }, () =>
      random.bytes(random.below(40)),
    );
    const [number, consenter, serial] = [random.pick([0, -1, 0.5, 2 ** 53]), random.below(9), 7];
    const head = {
      kind: random.pick(stepKinds),
      number,
      consenter,
      serial,
      nonce: 'a',
      challenge: 'b',
    };
    return encodeRequest(nodeCrypto, { ...head, blocks }, []);
  },
  run(input) {
    const parsed = parseRequest(nodeCrypto, Uint8Array.from(input));
    if (parsed === undefined) return;
    const { approvals, approved, ...request } = parsed;
    assert(Number.isSafeInteger(request.number) && request.number >= 0 && approvals.length <= 32);
    const again = parseRequest(nodeCrypto, Uint8Array.from(encodeRequest(nodeCrypto, request, [])));
    assert.deepEqual({ ...again, approvals, approved }, parsed);
  },
  stepsPerByteMax: 200,
  stepsFixedMax: 10_000,
};
