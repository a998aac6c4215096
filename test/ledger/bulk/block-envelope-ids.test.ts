/**
 * Reading the data of a block: one suite for all implementations, then a comparison of the two in
 * ledger/bulk.
 */
import t from 'tap';
import { parseBlock, parseRawDataBlock } from '../../../ledger/block.ts';
import { readEnvelopeIds } from '../../../ledger/bulk/block-data-reader.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { fastestCrypto } from '../../../ledger/crypto/sodium.ts';
import { computeEnvelopeId } from '../../../ledger/envelope.ts';
import { concat, messageField } from '../../../ledger/protobuf.ts';
import { SignedChain } from '../../support/signed-chain.ts';
import { fabricChain } from '../../support/vectors.ts';
import { alice, bytes, envelope, native, Random, reference } from './fixtures.ts';

const encodeData = (...envelopes: readonly Uint8Array[]): Uint8Array =>
  concat(envelopes.map((item) => messageField(1, item)));

for (const reader of [reference, native, nodeCrypto, fastestCrypto]) {
  t.test(
    'block data: has the IDs of all its envelopes, and the data hash of the header (I7)',
    async (t) => {
      const chain = new SignedChain(4);
      chain.extend('a', 'b', 'c', 'd', 'e');
      const [genesis, block] = chain.blocks as [Uint8Array, Uint8Array];
      const { data, header } = parseBlock(block)!;
      const all = data.map((item) => computeEnvelopeId(nodeCrypto.sha256, item));
      t.same(Buffer.from(readEnvelopeIds(reader, block)), Buffer.concat(all));
      t.same(
        Buffer.from(reader.dataHash(parseRawDataBlock(block)!.data)!),
        Buffer.from(header.dataHash),
      );
      t.equal(readEnvelopeIds(reader, genesis).length, 0, 'block 0 has none');
    },
  );
}

t.test('block data: both implementations agree on data with any byte changed', async (t) => {
  const random = new Random(5);
  const good = encodeData(envelope({}), envelope({ creator: bytes() }), envelope({ nonce: alice }));
  const blocks = fabricChain(1).map((block) => parseRawDataBlock(block)!.data);
  const readsSame = (data: Uint8Array): boolean => {
    const [one, other] = [reference, native].map((bulk) => {
      return [bulk.dataHash(data), bulk.envelopeIds(data)].map(
        (result) => result && Buffer.from(result),
      );
    });
    return JSON.stringify(one) === JSON.stringify(other);
  };
  t.ok(
    [bytes(), bytes(0x0a), bytes(0x0a, 0), encodeData(bytes(1)), good, ...blocks].every(readsSame),
  );
  for (let at = 0; at < good.length; at++) {
    const changed = good.with(at, random.below(256));
    if (!readsSame(changed) || !readsSame(good.subarray(0, at)))
      t.fail(`the implementations differ at byte ${at}`);
  }
  t.equal(native.envelopeIds(good)?.length, 3 * 32);
  t.equal(native.dataHash(good.subarray(1)), undefined);
});
