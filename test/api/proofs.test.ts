/** The routes of the transparency log, and the client library in front of orderers that lie. */
import t, { type Test } from 'tap';
import { Client } from '../../client/client.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { isRefusal, type LogReads, unavailable } from '../../proofs/log-reads.ts';
import { verifyProof } from '../../proofs/proof.ts';
import { entriesOf } from '../proofs/model-log.ts';
import { serveLog } from '../proofs/served-log.ts';
import { members } from '../support/model-chain.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { TwinChain } from '../support/twin-chain.ts';

const names = (count: number, prefix: string) =>
  Array.from({ length: count }, (_, index) => `${prefix} ${index}`);

function createChain(): SignedChain {
  const chain = new SignedChain(4, 1.7e12, { proofs: true });
  chain.extend(...names(300, 'event'));
  return chain;
}

const clientOf = ({ blocks }: SignedChain | TwinChain, orderers: readonly string[]) =>
  new Client({ orderers, retryMs: 0, silenceMs: 20_000, trust: { crypto, genesis: blocks[0]! } });

async function checkpointOf(t: Test, chain: SignedChain): Promise<string> {
  return clientOf(chain, (await serveLog(t, chain.fork())).urls).checkpoint();
}

t.test('routes: the checkpoint and the tiles are those of c2sp.org/tlog-tiles', async (t) => {
  const chain = createChain();
  const { urls, orderers, ids } = await serveLog(t, chain);
  const get = (path: string, headers = {}) => fetch(`${urls[0]}/v1/${path}`, { headers });
  const checkpoint = await get('log/checkpoint');
  t.equal(checkpoint.headers.get('content-type'), 'text/plain; charset=utf-8');
  t.match(await checkpoint.text(), /^verbatim\/log\/main\/[0-9a-f]{64}\n301\n/);

  const entries = chain.blocks.flatMap(entriesOf);
  const bytesOf = async (path: string) =>
    Buffer.from(await (await get(`log/tile/${path}`)).arrayBuffer());
  const bundle = entries.slice(256).flatMap((entry) => [Buffer.of(0, 52), entry]);
  t.same(await bytesOf('entries/001.p/45'), Buffer.concat(bundle));
  const leaves = entries.slice(0, 256).map((entry) => crypto.sha256(Buffer.of(0), entry));
  t.same(await bytesOf('0/000'), Buffer.concat(leaves));
  t.same(
    await bytesOf('0/000.p/3'),
    Buffer.concat(leaves.slice(0, 3)),
    'the tile of an earlier size',
  );
  t.equal((await bytesOf('1/000.p/1')).length, 32);
  const etag = (await get('log/tile/0/000')).headers.get('etag');
  t.equal((await get('log/tile/0/000', { 'if-none-match': etag })).status, 304);

  const codeOf = async (path: string) =>
    ((await (await get(path)).json()) as { code: string }).code;
  for (const path of ['0/001', '0/001.p/46', '2/000.p/1', '63/x999/x999/x999/x999/999'])
    t.equal(await codeOf(`log/tile/${path}`), 'no-such-tile', path);
  t.equal(await codeOf('log/tile/0/1'), 'not-found');
  t.equal(await codeOf(`transactions/${'0'.repeat(64)}/proof`), 'no-such-transaction');
  const proof = await (await get(`transactions/${ids[1]![7]}/proof`)).text();
  const extra = Buffer.from(/extra (.*)/.exec(proof)![1]!, 'base64');
  t.strictSame(extra.toString().match(/event \d+/g), ['event 7'], 'it discloses no other event');

  orderers[0]!.main.hasNewestBlocks = false;
  const unconfirmed = await Promise.all(['log/checkpoint', 'log/tile/0/001'].map(codeOf));
  t.strictSame(unconfirmed, ['catching-up', 'catching-up']);
  await t.rejects(clientOf(chain, urls.slice(0, 1)).checkpoint(), /cannot rule out/);
});

t.test('client: in hybrid, an unconfirmed checkpoint counts, but never as a loss', async (t) => {
  const chain = new SignedChain(3, 1.7e12, { proofs: true, faultModel: 'hybrid' });
  chain.extend('first');
  const { urls, orderers } = await serveLog(t, chain.fork());
  for (const { main } of orderers) main.hasNewestBlocks = false;
  const client = clientOf(chain, urls.slice(1));
  t.match(await client.verifySince(await client.checkpoint()), { ok: true, size: 2 });
  chain.extend('second');
  await t.rejects(client.verifySince(await checkpointOf(t, chain)), /cannot rule out/);
});

t.test(
  'client: a log begins where the setting was switched on, and survives a change of members',
  async (t) => {
    const chain = new SignedChain(4, 1.7e12);
    chain.extend('before');
    const off = await serveLog(t, chain.fork());
    await t.rejects(clientOf(chain, off.urls).proof(off.ids[1]![0]!), { code: 'not-logged' });
    await t.rejects(clientOf(chain, off.urls).policy(), { code: 'not-logged' });
    chain.reconfigure(4, { proofs: true });
    chain.extend('after');
    const first = await serveLog(t, chain.fork());
    const id = first.ids[3]![0]!;
    const oldClient = clientOf(chain, first.urls);
    const [oldProof, oldCheckpoint] = [await oldClient.proof(id), await oldClient.checkpoint()];
    await t.rejects(oldClient.proof(first.ids[1]![0]!), /log begins with block 2/);

    chain.reconfigure(7, { proofs: true });
    const client = clientOf(chain, (await serveLog(t, chain.fork())).urls);
    t.match(verifyProof(crypto, await client.proof(id), await client.policy()), { ok: true, id });
    t.match(verifyProof(crypto, oldProof, await client.policy()), { why: /other orderers/ });
    t.ok(verifyProof(crypto, oldProof, await client.policy(3)).ok);
    t.match(await client.verifySince(oldCheckpoint), { ok: true, earlierSize: 2, size: 3 });

    chain.reconfigure(4, { proofs: false });
    chain.reconfigure(4, { proofs: true });
    const verdict = await clientOf(chain, (await serveLog(t, chain)).urls).verifySince(
      oldCheckpoint,
    );
    t.match(verdict, { ok: false, isReplaced: false, why: /has ended/ });
  },
);

t.test(
  'client: a lying orderer can neither forge a proof nor fake a replaced history',
  async (t) => {
    const chain = createChain();
    const monday = await checkpointOf(t, chain);
    chain.extend(...names(300, 'later'));
    const { urls, orderers, ids, group } = await serveLog(t, chain);
    const { main, log } = orderers[0]!;
    const id = ids[1]![7]!;
    const flipped = (bytes: Uint8Array) => bytes.map((byte) => byte ^ 1);
    const lies: Record<string, Partial<LogReads>> = {
      'the proof of another entry': { proveEntry: () => log.proveEntry({ block: 1, index: 8 }) },
      'an outdated checkpoint': { readCheckpoint: async () => monday },
      'a forged checkpoint': { readCheckpoint: async () => monday.replace('\n301\n', '\n999\n') },
      'false tiles': {
        readTile: (tile) =>
          log.readTile(tile).then((bytes) => (isRefusal(bytes) ? bytes : flipped(bytes))),
      },
      'short tiles': { readTile: async () => new Uint8Array(1) },
      denials: Object.fromEntries(
        ['readCheckpoint', 'proveEntry', 'proveEntries', 'readTile'].map((name) => [
          name,
          async () => ({ refusal: 'not-logged', why: 'No.' }),
        ]),
      ),
    };
    for (const [name, lie] of Object.entries(lies)) {
      main.transparencyLog = {
        readCheckpoint: () => log.readCheckpoint(),
        proveEntry: (place) => log.proveEntry(place),
        proveEntries: async () => unavailable('Ask for each alone.'),
        readTile: (tile) => log.readTile(tile),
        ...lie,
      };
      t.match(
        verifyProof(crypto, await clientOf(chain, urls).proof(id), group.policy),
        { ok: true, id },
        name,
      );
      t.match(await clientOf(chain, urls).checkpoint(), '\n601\n', name);
      t.match(await clientOf(chain, urls).verifySince(monday), { ok: true, size: 601 }, name);
    }
  },
);

t.test(
  'client: a replaced history is found, although one orderer still shows the lost one',
  async (t) => {
    const backup = createChain();
    const lost = backup.fork();
    lost.extend(...names(10, 'lost'));
    const monday = await checkpointOf(t, lost);
    const [liar] = (await serveLog(t, lost)).urls;
    const verifyAt = async (chain: SignedChain) => {
      const { urls } = await serveLog(t, chain.fork());
      return clientOf(chain, [liar!, ...urls.slice(1)]).verifySince(monday);
    };
    t.match(await verifyAt(backup), { isReplaced: true, why: /has 301 transactions, .* had 311/ });
    backup.extend(...names(10, 'other'));
    t.match(await verifyAt(backup), { isReplaced: true, why: /differs .* in block 2 or before/ });
    backup.extend(...names(300, 'more'));
    t.match(await verifyAt(backup), { isReplaced: true, why: /differs .* in block 2 or before/ });

    const again = createChain();
    const client = clientOf(again, (await serveLog(t, again)).urls);
    t.match(await client.verifySince(monday), { isReplaced: true, why: /another log/ });
    const forged = (await client.checkpoint()).replace('\n301\n', '\n300\n');
    t.match(await client.verifySince(forged), { isReplaced: false, reason: 'forged' });
    t.match(await client.verifySince('monday\n'), { isReplaced: false, why: /has no signatures/ });
  },
);

t.test(
  'client: after a restart, one orderer cannot pass off the lost history, or its own policy',
  async (t) => {
    const chain = new TwinChain().reconfigure({ settings: { proofs: true } });
    const serve = ({ blocks, config }: TwinChain) => {
      const signers = config.consenters.map(({ id }) => members[id - 1]!.signer);
      return serveLog(t, Object.assign(new SignedChain(1), { blocks, config, signers }));
    };
    const lost = await serve(chain.fork().extend(5));
    const { urls } = await serve(chain.restart().extend());
    const forged = await serve(chain.fork().restart({ consenters: members.slice(3) }));
    const [checkpoint, policy] = [
      await clientOf(chain, urls).checkpoint(),
      await clientOf(chain, urls).policy(),
    ];
    for (const liar of [lost, forged]) {
      const client = () => clientOf(chain, [liar.urls[0]!, ...urls.slice(1)]);
      t.equal(await client().policy(), policy);
      t.match(await client().checkpoint(), '\n3\n');
      t.match(await client().verifySince(checkpoint), { ok: true, size: 3 });
      await t.rejects(client().proof(liar.ids.at(-1)![0]!), { code: 'no-such-transaction' });
    }
  },
);

t.test('client: a proof needs only one of two orderers, and the present policy', async (t) => {
  const chain = createChain();
  const old = await serveLog(t, chain.fork());
  const id = old.ids[1]![0]!;
  let urlOf = (path: string) => `${old.urls[0]}${path}`;
  const client = new Client({
    orderers: ['/up', '/down'],
    retryMs: 0,
    trust: { crypto, genesis: chain.blocks[0]! },
    fetch: (url, init) =>
      url.startsWith('/up')
        ? fetch(urlOf(url.slice(3)), init)
        : Promise.reject(new TypeError('down')),
  });
  await t.resolves(client.proof(id));
  chain.reconfigure(7, { proofs: true });
  const { urls } = await serveLog(t, chain);
  urlOf = (path) => `${/\/proof(s\?|$)/.test(path) ? old.urls[0] : urls[0]}${path}`;
  const now = performance.now.bind(performance);
  t.intercept(performance, 'now', { value: () => now() + 20_000 });
  await t.rejects(client.proof(id), { message: /other orderers/ });
});
