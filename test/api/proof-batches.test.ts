/** The route that proves several transactions under one checkpoint. */
import t from 'tap';
import { hashToken } from '../../api/access/client-list.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { encodeList } from '../../ledger/envelope.ts';
import { parseCheckpoint } from '../../proofs/checkpoint.ts';
import { formatProof, verifyProof } from '../../proofs/proof.ts';
import { batchProofsMax, openBatch, parseBatch } from '../../proofs/proof-batch.ts';
import { mockNetwork } from '../client/mock-network.ts';
import { transactionIdOf, Writer } from '../support/fake-port.ts';
import { bearer, policyOf, startGuardedApi, testClients } from './guarded-api.ts';

const writer = new Writer();
const idsOf = (count: number): string[] =>
  Array.from({ length: count }, (_, row) => `${row}`.padStart(64, 'a'));

async function readBatch(url: string, ids: readonly string[], query = '') {
  const response = await fetch(`${url}/v1/proofs?ids=${ids}${query}`);
  return parseBatch(await response.bytes(), ids.length);
}

/** The size of each envelope, or why there is none. */
const sizesIn = ({ items }: ReturnType<typeof parseBatch>) =>
  items.map((item) => (typeof item === 'string' ? item : item.envelope.length));

t.test('proofs route: each item is a valid proof, in the order of the request', async (t) => {
  const { main, url, policy } = await mockNetwork(t, { proofs: true });
  const envelopes = [...'abcde'].map((text) => writer.envelope(text));
  main.extend(...envelopes.slice(0, 3));
  main.extend(...envelopes.slice(3));
  const asked = [4, 0, 3, 2].map((row) => envelopes[row]!);
  const ids = asked.map(transactionIdOf);
  for (const hasEnvelopes of [true, false]) {
    const batch = await readBatch(url, ids, `&envelope=${hasEnvelopes}`);
    t.strictSame(
      sizesIn(batch),
      asked.map(({ length }) => (hasEnvelopes ? length : 0)),
    );
    const { checkpoint, hashes, items } = batch;
    const entries = items.filter((item) => typeof item !== 'string');
    const head = parseCheckpoint(checkpoint);
    const proved = openBatch(nodeCrypto.sha256, entries, hashes, head).map((path, row) => {
      const { envelope, ...entry } = entries[row]!;
      const proof = formatProof(
        { ...entry, path, checkpoint },
        hasEnvelopes ? envelope : asked[row]!,
      );
      const verdict = verifyProof(nodeCrypto, proof, policy);
      return verdict.ok ? verdict.id : verdict;
    });
    t.strictSame(proved, ids);
  }
});

t.test('proofs route: rejects IDs that are missing, malformed, repeated or too many', async (t) => {
  const { url } = await mockNetwork(t, { proofs: true });
  const [id] = idsOf(1) as [string];
  const lists = [
    '',
    'ab',
    `${id},`,
    `${id}0`,
    id.toUpperCase(),
    [id, id],
    idsOf(batchProofsMax + 1),
  ];
  for (const query of ['', ...lists.map((ids) => `ids=${ids}`), `ids=${id}&envelope=no`]) {
    const response = await fetch(`${url}/v1/proofs?${query}`);
    const { code } = (await response.json()) as { code: string };
    t.strictSame([response.status, code], [400, 'schema'], query.slice(0, 140));
  }
  const most = await readBatch(url, idsOf(batchProofsMax));
  t.strictSame([most.checkpoint, sizesIn(most)], ['', Array(batchProofsMax).fill('unknown')]);
});

t.test('proofs route: what it cannot prove does not affect the other items', async (t) => {
  const { main, url } = await mockNetwork(t, { proofs: true, sealing: 'by hand' });
  const envelopes = [...'abcd'].map((text) => writer.envelope(text));
  const admit = (envelope: Uint8Array) =>
    main.submit(encodeList([envelope]), { wait: 'admitted', timeoutMs: 0 });
  main.extend(envelopes[0]!);
  main.extend(envelopes[1]!);
  main.blockOverrides.set(2, { kind: 'pruned' });
  await admit(envelopes[2]!);
  main.decide();
  await admit(envelopes[3]!);
  const ids = [...idsOf(1), ...envelopes.map(transactionIdOf)];
  const { length } = envelopes[0]!;
  t.strictSame(sizesIn(await readBatch(url, ids)), [
    'unknown',
    length,
    'unproved',
    'unproved',
    'unproved',
  ]);
  t.strictSame(sizesIn(await readBatch(url, ids, '&envelope=false')), [
    'unknown',
    0,
    0,
    'unproved',
    'unproved',
  ]);
});

t.test(
  'proofs route: leaves out the envelopes that do not fit, which a client reads alone',
  async (t) => {
    const { main, url, clientOf, correct } = await mockNetwork(t, { proofs: true });
    const envelopes = [9e5, 9e5, 9e5, 1].map((bytes) => writer.envelope(new Uint8Array(bytes)));
    main.extend(...envelopes);
    const [ids, sizes] = [envelopes.map(transactionIdOf), envelopes.map(({ length }) => length)];
    t.strictSame(sizesIn(await readBatch(url, ids)), [sizes[0], sizes[1], 'unproved', sizes[3]]);
    t.strictSame(sizesIn(await readBatch(url, ids, '&envelope=false')), [0, 0, 0, 0]);
    const client = clientOf([correct]);
    const proven = await Promise.all(ids.map((id) => client.prove(id)));
    t.strictSame(
      proven.map(({ envelope }) => envelope.length),
      sizes,
    );
  },
);

t.test('proofs route: proves nothing without a log, and needs the right to read', async (t) => {
  const { url, port, state } = await startGuardedApi(t);
  const auditor = { roles: ['auditor'], tokenSha256: hashToken('auditor') } as const;
  state.policy = policyOf({ ...testClients, auditor });
  const envelope = writer.envelope('a');
  port.main.extend(envelope);
  const get = (token: string | undefined) =>
    fetch(`${url}/v1/proofs?ids=${transactionIdOf(envelope)}`, { headers: bearer(token) });
  const batch = parseBatch(await (await get('reader')).bytes(), 1);
  t.strictSame([batch.checkpoint, batch.hashes.length, batch.items], ['', 0, ['unproved']]);
  const responses = await Promise.all(['writer', 'auditor', 'suspended', undefined].map(get));
  t.strictSame(
    responses.map(({ status }) => status),
    [200, 403, 403, 401],
  );
});

t.test('attachment: goes only to a client that asks for it, and may read', async (t) => {
  const { url } = await startGuardedApi(t, { writers: [writer.creator] });
  const post = async (token: string | undefined, prefer: object) => {
    const headers = { 'content-type': 'application/octet-stream', ...bearer(token), ...prefer };
    const body = writer.envelope('a');
    const response = await fetch(`${url}/v1/transactions`, { method: 'POST', headers, body });
    const { attached = {} } = (await response.json()) as { attached?: object };
    return [response.status, ...Object.keys(attached)];
  };
  for (const kind of ['block', 'proof']) {
    const prefer = { prefer: `attach=${kind}` };
    t.strictSame(await post('reader', prefer), [200, kind]);
    t.strictSame(await post(undefined, prefer), [200]);
  }
  t.strictSame(await post('reader', {}), [200]);
  t.strictSame(await post('reader', { prefer: 'respond-async' }), [200]);
});
