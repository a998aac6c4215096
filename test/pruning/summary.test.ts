import t from 'tap';
import { toHex } from '../../base/text.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { fetchSummary } from '../../orderer/pruning/proven-start.ts';
import {
  createDraft,
  decodeSummary,
  pieceBytes,
  type Summary,
} from '../../orderer/pruning/summary.ts';
import { readSummaryFile, writeSummaryFile } from '../../orderer/pruning/summary-file.ts';
import { memoryDisk } from '../support/memory-folder.ts';
import { toNewBlock } from '../support/unsigned-chain.ts';
import { createChain, draftOf, headOf, serve, sign } from './signed-summary.ts';

const chain = createChain();
const draft = await draftOf(chain, 20);
const summary = sign(chain, draft);
const other = new Uint8Array(32);

function fetchFrom(served: Pick<Summary, 'bytes'>, above = 0) {
  const source = { name: '', blocks: async () => [], summary: serve(served) };
  return fetchSummary(crypto, source, above, async (height) => headOf(chain, height));
}

t.test('summary: has the IDs of each block, and no byte changes unnoticed', async (t) => {
  t.equal(summary.first, 12);
  for (const number of [12, 13, 19])
    t.equal(
      toHex(summary.envelopeIdsOf(number)),
      toHex(toNewBlock(chain.blocks[number]!).envelopeIds),
    );
  const { bytes } = summary;
  const accepted: number[] = [];
  for (const at of bytes.keys())
    for (const changed of [bytes.with(at, bytes[at]! ^ 1), bytes.subarray(0, at)])
      if (await decodeSummary(crypto, changed)) accepted.push(at);
  t.strictSame(accepted, []);
});

t.test('summary: a source must show the signatures of a quorum, for this chain', async (t) => {
  t.match(await fetchFrom(summary, 19), { height: 20 });
  t.match(await fetchFrom(summary, 20), /no newer summary/);
  t.match(await fetchFrom(sign(chain, draft, [0, 1])), /signatures of a quorum/);
  const forger = Object.assign(chain.fork(), { signers: chain.signers.with(2, chain.signers[0]!) });
  t.match(await fetchFrom(sign(forger, draft)), /signatures of a quorum/);
  t.match(await fetchFrom(sign(chain, { ...draft, tip: other })), /another chain/);
  t.match(await fetchFrom(sign(chain, { ...draft, epoch: other })), /another chain/);
  const { content } = await draftOf(chain, 21);
  t.match(await fetchFrom(sign(chain, { ...draft, content })), /not the signed one/);
});

t.test('summary: a large one is fetched in pieces, and the digest covers all', async (t) => {
  const blocks = [{ number: 19, envelopeIds: new Uint8Array(pieceBytes) }];
  const { bytes } = sign(chain, await createDraft(crypto, headOf(chain, 20), blocks, other));
  t.equal(((await fetchFrom({ bytes })) as Summary).envelopeIdsOf(19).length, pieceBytes);
  t.match(await fetchFrom({ bytes: bytes.with(-1, 1) }), /not the signed/);
});

t.test('summary: a power cut leaves the old file or the new one', async (t) => {
  const next = sign(chain, await draftOf(chain, 24));
  for (let run = 0; run < 40; run++) {
    const disk = memoryDisk(BigInt(run));
    const home = disk.mount();
    await home.folder('ledger').make();
    await writeSummaryFile(home, summary);
    let stepsLeft = run % 8;
    const isWritten = await new Promise<boolean>((resolve) => {
      const cut = (isDone: boolean) => {
        disk.cutPower();
        resolve(isDone);
      };
      disk.onStep = () => stepsLeft-- === 0 && cut(false);
      void writeSummaryFile(home, next).then(() => cut(true));
    });
    disk.onStep = () => {};
    const found = await readSummaryFile(crypto, disk.mount());
    t.ok(found?.height === 24 || (found?.height === 20 && !isWritten), `run ${run}`);
  }
});
