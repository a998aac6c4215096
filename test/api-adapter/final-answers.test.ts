/** An answer that means "in no block" is given only if no block can have the transaction. Whole orderers serve the REST API. */
import { randomBytes } from 'node:crypto';
import t, { type Test } from 'tap';
import type { Port } from '../../api/port.ts';
import { buildServer } from '../../api/rest/server.ts';
import { toHex } from '../../base/text.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import {
  computeEnvelopeId,
  encodeEnvelope,
  parseEnvelope,
  signedEnvelope,
} from '../../ledger/envelope.ts';
import { type ConfigChange, configUpdate } from '../../ledger/updates/update.ts';
import { ChannelApi } from '../../orderer/api-adapter/api-adapter.ts';
import type { ApiDependencies } from '../../orderer/api-adapter/dependencies.ts';
import { Writer } from '../support/fake-port.ts';
import { memoryStore } from '../support/memory-store.ts';
import { TestCluster } from '../support/test-cluster.ts';
import { until } from '../support/until.ts';

const writer = new Writer();
const nonce = randomBytes(24);
const data = 'x'.repeat(20_000);

/** As a client signs each attempt with one idempotency key: with the same nonce, and the time of the attempt. */
const signAt = (timestampMs: number, ofKey: Uint8Array = nonce): Uint8Array =>
  signedEnvelope(writer.signer, {
    type: 0,
    channel: 'main',
    timestampMs,
    creator: writer.creator,
    nonce: ofKey,
    data: Buffer.from(data),
  });
const forge = (envelope: Uint8Array) =>
  encodeEnvelope(parseEnvelope(envelope)!.payload, new Uint8Array(64).fill(1));

async function startCluster(t: Test, isListed = true) {
  const cluster = new TestCluster(4, isListed ? { writers: [writer.creator] } : {});
  t.teardown(() => cluster.close());
  async function start(...args: Parameters<TestCluster['start']>) {
    const orderer = await cluster.start(...args);
    const more = { crypto, log() {}, stopped: new AbortController().signal, signForClients: true };
    const api = new ChannelApi({ ...orderer, ...more } as unknown as ApiDependencies);
    const port = { defaultChannel: 'main', channel: () => api, checks: () => [] };
    const app = buildServer(port as unknown as Port, { crypto, logger: console });
    t.teardown(() => app.close());
    async function post(body: Uint8Array | string, headers = {}) {
      const url = '/v1/transactions?wait=certified';
      const all = { 'content-type': 'application/octet-stream', ...headers };
      return (
        await app.inject({ method: 'POST', url, headers: all, payload: Buffer.from(body) })
      ).json();
    }
    return { ...orderer, post, get: async (path: string) => (await app.inject(path)).json() };
  }
  const orderers = await Promise.all([0, 1, 2, 3].map((self) => start(self)));
  await until(() => orderers.every(({ epochs }) => !epochs.backlog.isStarting));
  const first = orderers[0]!;
  const createUpdate = (change: ConfigChange, signer = cluster.client.signer) =>
    configUpdate(
      crypto,
      first.epochs.channel.epoch.configBlock,
      change,
      [{ identity: cluster.client.creator, signer }],
      { timestampMs: 0, nonce: randomBytes(24) },
    );
  async function change(config: ConfigChange): Promise<Uint8Array> {
    const update = createUpdate(config);
    const { block } = await first.post(update);
    await until(() =>
      orderers.every(({ epochs }) => epochs.channel.config.block === Number(block.number)),
    );
    return update;
  }
  return { cluster, first, start, change, createUpdate };
}

const smaller = { settings: { envelopeBytesMax: 10_000 } };
const unknown = { status: 503, code: 'catching-up', outcome: 'unknown' };

for (const code of ['not-a-writer', 'too-large']) {
  t.test(`final answers: a repeated key gets its block in place of ${code}`, async (t) => {
    const { cluster, first, change } = await startCluster(t);
    const { id } = await first.post(signAt(1));
    await change(code === 'too-large' ? smaller : { writers: [cluster.client.creator] });
    t.match(await first.post(signAt(2)), { code: 'identity-conflict', id, block: { number: '1' } });
    const [forged, fresh] = [
      await first.post(forge(signAt(2))),
      await first.post(signAt(2, randomBytes(24))),
    ];
    t.match(fresh, { code });
    const common = ({ id, instance, requestId, ...rest }: Record<string, unknown>) => rest;
    t.strictSame(common(forged), common(fresh), 'a forger cannot tell that the key was used');
  });
}

t.test('final answers: a repeat of data gets its first answer under a lower limit', async (t) => {
  const { first, change } = await startCluster(t, false);
  const requests = [
    ['text/plain', data],
    ['application/x-ndjson', `1\n"${data}"\n`],
    ['application/json', JSON.stringify([{ data: 'YQ==' }, { data }, { data: data + data }])],
  ] as const;
  const send = (prefix: string) =>
    Promise.all(
      requests.map(([type, body]) =>
        first.post(body, { 'content-type': type, 'idempotency-key': prefix + type }),
      ),
    );
  const answers = (await send('a')).flat().map(({ id }) => ({ id, duplicate: true }));
  await first.post(forge(signAt(1)));
  await change(smaller);
  t.match((await send('a')).flat(), answers);
  const tooLarge = { code: 'too-large' };
  t.match(await send('b'), [tooLarge, { ...tooLarge, line: 2 }, { ...tooLarge, index: 1 }]);
  t.match(
    await first.post(forge(signAt(2))),
    { code: 'identity-conflict' },
    'nor is an envelope of anyone rejected',
  );
});

t.test('final answers: no rejection rests on a ledger that lacks earlier blocks', async (t) => {
  const { cluster, first, start, change } = await startCluster(t);
  const envelope = signAt(1);
  await first.post(envelope);
  const update = await change({ writers: [cluster.client.creator] });
  await first.post(cluster.envelope('the journal has the new epoch now'));
  await until(() => cluster.orderers[3]!.store.height === 4);
  const { journal } = cluster.crash(3);
  const { post, store } = await start(3, { journal, store: memoryStore(crypto) });
  const answers = Promise.all([post(envelope), post(update)]);
  t.equal(store.height, 1);
  t.match(await answers, [unknown, unknown]);
  await until(() => store.height === 4);
  t.match(await Promise.all([post(envelope), post(update)]), [
    { duplicate: true },
    { duplicate: true },
  ]);
});

t.test('final answers: none is given while a damaged block may have the transaction', async (t) => {
  const { cluster, first, createUpdate } = await startCluster(t);
  const id = toHex(computeEnvelopeId(crypto.sha256, signAt(1)));
  const identity = encodeURIComponent(writer.signer.publicKeyPem);
  const paths = [
    ...['', '/receipt', '/proof'].map((resource) => `/v1/transactions/${id}${resource}`),
    ...['', `&identity=${identity}`].map((query) => `/v1/transactions/by-key?key=k${query}`),
    `/v1/blocks/${id}`,
  ];
  const rejected = {
    'bad-signature': forge(signAt(1)),
    'not-a-writer': new Writer().envelope('data'),
    'too-large': cluster.envelope('x'.repeat(1 << 20)),
    'config-unauthorised': createUpdate(smaller, writer.signer),
    'config-invalid': createUpdate({ settings: { window: 4, checkpointInterval: 2, depth: 2 } }),
  };
  for (const path of paths) t.match(await first.get(path), { status: 404 }, path);
  for (const [code, envelope] of Object.entries(rejected))
    t.match(await first.post(envelope), { code });
  first.store.unindexedBlocks = () => new Set([1]);
  for (const path of paths) t.match(await first.get(path), { code: 'damaged-block' }, path);
  for (const [code, envelope] of Object.entries(rejected))
    t.match(await first.post(envelope), unknown, code);
  t.match(await first.get('/v1/blocks/7'), { status: 404 }, 'no damage hides a later block');
  t.match(await first.post('no envelope'), { code: 'bad-envelope' });
});

t.test('final answers: a damaged config may hide the key that has signed data', async (t) => {
  const { first } = await startCluster(t);
  Object.defineProperty(first.epochs.configs, 'unreadableBlocks', { value: [1] });
  t.match(await first.get('/v1/transactions/by-key?key=k'), { code: 'damaged-block' });
});
