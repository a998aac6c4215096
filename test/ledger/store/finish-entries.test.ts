/** Entries get the same checksums and creators, whatever their size and on whichever thread. */
import t from 'tap';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { encodeEnvelope, encodePayload, serializedIdentity } from '../../../ledger/envelope.ts';
import { concat } from '../../../ledger/protobuf.ts';
import { describeBlock, listedCreatorsMax } from '../../../ledger/store/describe-block.ts';
import { finishEntries } from '../../../ledger/store/finish-entries.ts';
import { beginSummary, type Entry, encodeSummary } from '../../../ledger/store/segment-entry.ts';
import type { NewBlock } from '../../../ledger/store/store.ts';
import { jobsOnThisThread } from '../../../ledger/store/store-jobs.ts';
import { nativeJobs } from '../../../orderer/jobs/native-jobs.ts';
import { SeededRandom } from '../../simulation/seeded-random.ts';
import { nextBlock } from '../../support/unsigned-chain.ts';

const random = new SeededRandom(1n, 'entries');

function createEnvelopes(length: number, creators: number): Uint8Array[] {
  return Array.from({ length }, (_, index) => {
    const creator = serializedIdentity('Org', `key ${index % creators}`);
    const [nonce, data] = [random.bytes(24), random.bytes(700)];
    const payload = encodePayload({
      type: 0,
      channel: 'main',
      timestampMs: 1,
      creator,
      nonce,
      data,
    });
    return encodeEnvelope(payload, random.bytes(64));
  });
}

/** The addon cannot read an envelope with an unknown field. */
const unusual = concat([createEnvelopes(1, 1)[0]!, Uint8Array.of(0x18, 1)]);
const blocks: NewBlock[] = [];
for (const envelopes of [
  createEnvelopes(2, 2),
  createEnvelopes(200, 3),
  createEnvelopes(200, listedCreatorsMax),
  createEnvelopes(200, listedCreatorsMax + 1),
  [...createEnvelopes(200, 2), unusual],
])
  blocks.push(nextBlock(blocks.at(-1), envelopes));

const summaryOf = ({ summary }: Entry): string => Buffer.from(summary).toString('hex');
const describe = (entry: Entry) => describeBlock(nodeCrypto, entry, 0);

for (const [name, jobs] of Object.entries({ this: jobsOnThisThread, another: nativeJobs(2) })) {
  t.test(`finished entries: small and large blocks, on ${name} thread`, async (t) => {
    const expected = blocks.map(({ number, headerHash, parts, envelopeIds }) => {
      const bytes = concat(parts);
      return { number, bytes, summary: encodeSummary(number, headerHash, bytes, envelopeIds) };
    });
    const begun = blocks.map(({ headerHash, envelopeIds }, index) => ({
      ...expected[index]!,
      summary: beginSummary(headerHash, envelopeIds),
    }));
    const finished = await finishEntries(begun, jobs);
    t.strictSame(finished.map(summaryOf), expected.map(summaryOf));
    t.strictSame(finished.map(describe), expected.map(describe));
    t.strictSame(
      finished.map(({ creators }) => creators && [creators.count, creators.creators?.length]),
      [undefined, [200, 3], [200, listedCreatorsMax], [200, undefined], [201, 2]],
    );
  });
}
