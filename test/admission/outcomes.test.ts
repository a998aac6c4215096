/** What a client is told when its envelope has not simply taken effect: only what is certain. */
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import type { RejectionCode } from '../../api/formats/json-types.ts';
import { toHex } from '../../base/text.ts';
import { referenceBulk } from '../../ledger/bulk/reference.ts';
import { computeEnvelopeId, encodeList } from '../../ledger/envelope.ts';
import type { Place } from '../../ledger/types.ts';
import { createAdmission, envelope } from '../support/admission.ts';
import { TestCluster } from '../support/test-cluster.ts';
import { until } from '../support/until.ts';

const certified = { wait: 'certified', timeoutMs: 60_000 } as const;
const own = envelope('1');
const list = encodeList([own]);

/** Two clients submit the envelope. Its batch completes when the chain has `inChain`, one in each block. */
async function completeBatch(
  inChain: readonly Uint8Array[],
  { code, isReadable = true }: { code?: RejectionCode; isReadable?: boolean } = {},
) {
  const chain: Uint8Array[] = [];
  const { admission, dependencies, pool, seal } = createAdmission({}, chain);
  if (!isReadable) dependencies.chain.envelopes = async () => undefined;
  const waiting = [admission.submit(list, certified), admission.submit(list, certified)];
  const pending = pool.openBatch;
  seal();
  chain.push(...inChain);
  pending.hasDuplicates = true;
  if (code) pending.rejections.set(toHex(computeEnvelopeId(referenceBulk.sha256, own)), code);
  pending.advanceTo('certified');
  return (await Promise.all(waiting)).map((result) => ({
    ...result!.item(0),
    isComplete: result!.isComplete,
  }));
}

const unconfirmed = { kind: 'admitted', status: 'admitted', place: undefined, isComplete: false };

t.test('admission: an admitted envelope whose block cannot be read is not rejected', async (t) => {
  t.has(await completeBatch([own], { isReadable: false }), [unconfirmed, unconfirmed]);
});

t.test('admission: a list is not complete while one of its envelopes is in no block', async (t) => {
  t.has(await completeBatch([]), [unconfirmed, unconfirmed]);
});

t.test('admission: the next epoch rejects no envelope that the last one has ordered', async (t) => {
  for (const code of ['not-a-consenter', 'not-a-writer'] as const) {
    t.has(await completeBatch([own], { code }), [
      { status: 'certified', duplicate: false },
      { status: 'certified', duplicate: true },
    ]);
  }
  const code = 'not-a-writer';
  t.has(await completeBatch([], { code }), [{ code }, { code }], 'it rejects the others');
});

t.test(
  'admission: an orderer that stops or leaves rejects no envelope that it has admitted',
  async (t) => {
    for (const code of ['shutting-down', 'not-a-consenter'] as const)
      t.has(await completeBatch([], { code }), [unconfirmed, unconfirmed], code);
  },
);

t.test('admission: a repeat does not get the place of another envelope with its ID', async (t) => {
  const conflict = { kind: 'rejected', code: 'identity-conflict', place: { block: 1 } };
  t.has(await completeBatch([envelope('1', 'other data')]), [conflict, conflict]);
});

t.test(
  'admission: an ordered envelope is a duplicate although the config now forbids it',
  async (t) => {
    const [large, sameId] = [envelope('1', 'x'.repeat(2000)), envelope('1', 'y'.repeat(2000))];
    const { admission } = createAdmission({}, [large]);
    const result = await admission.submit(encodeList([large, sameId]), certified);
    t.has(result?.item(0), { status: 'certified', duplicate: true, place: { block: 1 } });
    t.has(result?.item(1), { code: 'too-large', place: undefined });
  },
);

t.test('admission: a wait that goes on to the certificate keeps its timeout', async (t) => {
  const { admission, dependencies, pool, seal } = createAdmission();
  dependencies.chain.mayReportDecided = () => false;
  const timers = t.capture(globalThis, 'setTimeout', setTimeout);
  const waiting = admission.submit(list, { wait: 'decided', timeoutMs: 60_000 });
  const pending = pool.openBatch;
  seal();
  pending.advanceTo('decided');
  t.equal(await Promise.race([waiting, setImmediate('still waiting')]), 'still waiting');
  pending.advanceTo('certified');
  t.equal((await waiting)?.isComplete, true);
  t.equal(timers().length, 1);
});

t.test('admission: an envelope that has left the duplicate window gets its place', async (t) => {
  const settings = { duplicateWindow: 2, blockEnvelopesMax: 2, batchEnvelopesMax: 2 };
  const cluster = new TestCluster(4, { settings });
  t.teardown(() => cluster.close());
  const orderers = await Promise.all([0, 1, 2, 3].map((self) => cluster.start(self)));
  const results = await Promise.all(
    orderers.map(({ channel }) => channel.admission.submit(cluster.list('a', 'b'), certified)),
  );
  const items = results.flatMap((result) => [result!.item(0), result!.item(1)]);
  t.has(items, Array(8).fill({ status: 'certified' }));
  for (const { id, place } of items as { id: string; place: Place }[]) {
    await until(() => orderers[0]!.store.height > place.block);
    t.has(await orderers[0]!.store.transaction(Buffer.from(id, 'hex')), place);
  }
});
