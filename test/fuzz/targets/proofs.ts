/** Proofs, checkpoints and policies of the transparency log, and its frames between orderers. */

import { strict as assert } from 'node:assert';
import { attempt } from '../../../base/attempt.ts';
import { parseBlock } from '../../../ledger/block.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { equalBytes } from '../../../ledger/protobuf.ts';
import { parseCheckpoint, verifyCheckpoint } from '../../../proofs/checkpoint.ts';
import { decodeMessage, encodeMessage } from '../../../proofs/log/messages.ts';
import { startOf } from '../../../proofs/log/tree-state.ts';
import { formatProof, verifyProof } from '../../../proofs/proof.ts';
import { encodeBatch, openBatch, parseBatch } from '../../../proofs/proof-batch.ts';
import { formatTilePath, parseTilePath } from '../../../proofs/tiles.ts';
import { LogGroup, whenAvailable } from '../../proofs/log-group.ts';
import { repeated } from '../../support/fuzz-inputs.ts';
import { SignedChain } from '../../support/signed-chain.ts';
import type { Target } from '../target.ts';

// Keys and signatures are new in each run, so that a seed repeats an input only in its shape.
const chain = new SignedChain(4, 0, { proofs: true });
chain.extend('first', 'second', 'third');
const group = new LogGroup(chain);
const parts = await whenAvailable(() => group.members[0]!.log.proveEntry({ block: 1, index: 1 }));
const { hashes } = await whenAvailable(() =>
  group.members[0]!.log.proveEntries([{ block: 1, index: 1 }]),
);
await group.close();
const envelope = parseBlock(chain.blocks[1]!)!.data[1]!;
const proof = formatProof(parts, envelope);

const texts = [proof, parts.checkpoint, group.policy, 'entries/x001/067.p/17'];
const frames = [
  encodeBatch({
    ...parts,
    hashes,
    headers: '[]',
    items: ['unknown', { ...parts, envelope }, 'unproved'],
  }),
  encodeMessage({ kind: 'proof-request', height: 7, to: 9 }),
  encodeMessage({ kind: 'proven-start', start: startOf(new Uint8Array(32), 7), ...parts }),
  encodeMessage({ kind: 'cosignature', height: 7, signature: new Uint8Array(64) }),
  encodeMessage({ kind: 'start', start: startOf(new Uint8Array(32), 7, 2, [new Uint8Array(104)]) }),
];

export const target: Target = {
  generate(random) {
    const valid = Buffer.from(random.pick([...texts, ...frames]));
    const at = random.below(valid.length);
    if (random.chance(0.5)) return valid;
    const run = repeated(random, valid.subarray(at, at + 1 + random.below(130)), 50_000);
    return Buffer.concat([valid.subarray(0, at), run, valid.subarray(at)]);
  },
  run(input) {
    const text = input.toString();
    const verdict = verifyProof(nodeCrypto, text, group.policy);
    assert(!verdict.ok || equalBytes(verdict.envelope, envelope), 'no forgery is valid');
    const checkpoint = verifyCheckpoint(nodeCrypto, text, group.policy);
    assert(!checkpoint.ok || checkpoint.size === 4, 'no forgery is valid');
    verifyProof(nodeCrypto, proof, text);
    const batch = attempt(() => parseBatch(input, 3));
    const entries = batch?.items.filter((item) => typeof item !== 'string') ?? [];
    const signed = parseCheckpoint(parts.checkpoint);
    if (batch && attempt(() => openBatch(nodeCrypto.sha256, entries, batch.hashes, signed)))
      assert(
        entries.every(({ entry }) => equalBytes(entry, parts.entry)),
        'no forgery is valid',
      );
    const [tile, message] = [parseTilePath(text), decodeMessage(input)];
    assert(tile === undefined || formatTilePath(tile) === text, 'a tile has one path');
    assert(
      message === undefined || equalBytes(encodeMessage(message), input),
      'a frame has one form',
    );
  },
  // Each input is read as a proof, a checkpoint and a policy, and each of those is restored from mail if it is invalid.
  stepsPerByteMax: 150,
  stepsFixedMax: 500_000,
};
