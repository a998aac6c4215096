/** Summaries of pruned blocks, and the frames with which orderers sign them. */
import { strict as assert } from 'node:assert';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { equalBytes } from '../../../ledger/protobuf.ts';
import { decodeSummary } from '../../../orderer/pruning/summary.ts';
import {
  decodeSummaryMessage,
  encodeSummaryMessage,
} from '../../../orderer/pruning/summary-signing.ts';
import { createChain, draftOf, sign } from '../../pruning/signed-summary.ts';
import type { Target } from '../target.ts';

const chain = createChain();
const summary = sign(chain, await draftOf(chain, 20));
const signature = new Uint8Array(64);
const signatures = new Map(Array.from({ length: 1_000 }, (_, signer) => [signer, signature]));
const inputs = [
  summary.bytes,
  encodeSummaryMessage({ kind: 'request', height: 20 }),
  encodeSummaryMessage({ kind: 'signature', height: 20, signature }),
  encodeSummaryMessage({ kind: 'certificate', ...summary }),
  encodeSummaryMessage({ kind: 'certificate', ...summary, signatures }),
];

export const target: Target = {
  generate: (random) => random.pick(inputs).slice(),
  async run(input) {
    const isAccepted = (await decodeSummary(nodeCrypto, input)) !== undefined;
    assert(isAccepted === equalBytes(input, summary.bytes), 'each change is noticed');
    const message = decodeSummaryMessage(input);
    assert(!message || equalBytes(encodeSummaryMessage(message), input), 'a frame has one form');
  },
  stepsPerByteMax: 20,
  stepsFixedMax: 10_000,
};
