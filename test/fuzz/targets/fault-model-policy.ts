/** The policy that states the fault model of a Fabric channel, and its list of counters. */
import { strict as assert } from 'node:assert';
import { toHex } from '../../../base/text.ts';
import { metaPolicy } from '../../../ledger/fabric/encode-policy.ts';
import {
  faultModelPolicy,
  parseFaultModelPolicy,
} from '../../../ledger/fabric/fault-model-policy.ts';
import { faultModelNames } from '../../../ledger/fault-model.ts';
import type { Target } from '../target.ts';

export const target: Target = {
  generate(random) {
    const createCounter = () => `${toHex(random.bytes(32))}:${toHex(random.bytes(24))}`;
    const counters = Array.from({ length: random.pick([0, 1, 3, 200]) }, createCounter);
    return Buffer.from([random.pick(faultModelNames), ...counters].join(','));
  },
  run(input) {
    const policy = metaPolicy('ANY', input.toString());
    const stated = parseFaultModelPolicy(policy);
    if (stated !== undefined) assert.deepEqual(faultModelPolicy(stated), policy, 'it has one form');
  },
  stepsPerByteMax: 50,
  stepsFixedMax: 2_000,
};
