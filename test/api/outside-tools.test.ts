/** What outside auditors and witnesses get from the orderers: the policy, short proofs, and checkpoints to cosign. */
import t, { type Test } from 'tap';
import { Client } from '../../client/client.ts';
import { nodeCrypto as crypto, signerFromPem } from '../../ledger/crypto/node.ts';
import { privateKeyPemOfSeed } from '../../ledger/ed25519-seed.ts';
import { identifyLog } from '../../proofs/chain-policy.ts';
import { formatCheckpoint, parseCheckpoint } from '../../proofs/checkpoint.ts';
import { isRefusal, type LogReads, unavailable } from '../../proofs/log-reads.ts';
import { parseProof, verifyProof } from '../../proofs/proof.ts';
import { formatNote } from '../../proofs/signed-note.ts';
import { whenAvailable } from '../proofs/log-group.ts';
import { entriesOf, rootOf } from '../proofs/model-log.ts';
import { serveLog } from '../proofs/served-log.ts';
import { members } from '../support/model-chain.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { TwinChain } from '../support/twin-chain.ts';

const clientOf = ({ blocks }: SignedChain | TwinChain, orderers: readonly string[]) =>
  new Client({ orderers, retryMs: 0, silenceMs: 20_000, trust: { crypto, genesis: blocks[0]! } });

function createChain(count: number): SignedChain {
  const chain = new SignedChain(4, 1.7e12, { proofs: true });
  chain.extend(...Array.from({ length: count }, (_, index) => `event ${index}`));
  return chain;
}

t.test(
  'policy route: it gives what a client derives, also for an earlier block and after a restart',
  async (t) => {
    const chain = new TwinChain()
      .extend()
      .reconfigure({ settings: { proofs: true } })
      .extend();
    const { blocks, config } = chain.restart({ consenters: members.slice(1, 5) }).extend();
    const signers = config.consenters.map(({ id }) => members[id - 1]!.signer);
    const served = Object.assign(new SignedChain(1), { blocks, config, signers });
    const { urls, orderers } = await serveLog(t, served);
    const get = (query = '', url = urls[0]) => fetch(`${url}/v1/log/policy${query}`);
    const client = clientOf(chain, urls);
    const policy = await client.policy();
    t.match(policy, /rests on the restart/);
    for (const response of await Promise.all([get(), get(), get('?block=99')]))
      t.equal(await response.text(), policy);
    t.equal(await (await get('?block=3')).text(), await client.policy(3));
    t.match(await (await get('?block=1')).json(), { status: 404, code: 'not-logged' });

    orderers[1]!.main.blockOverrides.set(config.block, { kind: 'damaged', why: 'a bad checksum' });
    t.match(
      await (await get('', urls[1])).json(),
      { code: 'log-unavailable' },
      'no outdated policy',
    );
  },
);

t.test('proof route: without the envelope, the line extra has only the entry', async (t) => {
  const chain = new SignedChain(1, 1.7e12, { proofs: true });
  chain.extend('x'.repeat(49_000));
  const { urls, ids, group } = await serveLog(t, chain);
  group.nowMs = () => 0;
  const get = async (query: string) =>
    (await fetch(`${urls[0]}/v1/transactions/${ids[1]![0]}/proof${query}`)).text();
  const [whole, short] = [await get(''), await get('?envelope=false')];
  const extra = `extra ${entriesOf(chain.blocks[1]!)[0]!.toString('base64')}`;
  t.ok(whole.length > 65_536);
  t.equal(short, whole.replace(/^extra .*/m, extra));
});

/** PROOF(m, D[n]) by the words of RFC 6962 §2.1.2. */
function proveConsistency(m: number, entries: readonly Buffer[], isWhole = true): Buffer[] {
  if (m === entries.length) return isWhole ? [] : [rootOf(entries)];
  const k = 2 ** Math.ceil(Math.log2(entries.length) - 1);
  const [left, right] = [entries.slice(0, k), entries.slice(k)];
  return m <= k
    ? [...proveConsistency(m, left, isWhole), rootOf(right)]
    : [...proveConsistency(m - k, right, false), rootOf(left)];
}

function checkRequest(t: Test, request: string, oldSize: number, { blocks }: SignedChain): void {
  const entries = blocks.flatMap(entriesOf);
  const proof = oldSize === 0 ? [] : proveConsistency(oldSize, entries);
  const head = `${[`old ${oldSize}`, ...proof.map((each) => each.toString('base64'))].join('\n')}\n\n`;
  t.equal(request.slice(0, head.length), head, `from size ${oldSize}`);
  const { root, origin, note } = parseCheckpoint(request.slice(head.length));
  t.same(Buffer.from(root), rootOf(entries));
  t.equal(note.signatures.filter(({ name }) => name === origin).length, 2);
}

t.test('witness request: it has the consistency proof of RFC 6962', async (t) => {
  const chain = createChain(300);
  const client = clientOf(chain, (await serveLog(t, chain)).urls);
  for (const oldSize of [0, 1, 2, 3, 6, 7, 128, 255, 256, 257, 288, 300, 301])
    checkRequest(t, await client.witnessRequest(oldSize), oldSize, chain);
  await t.rejects(client.witnessRequest(302), { name: 'RangeError', message: /302 entries.* 301/ });
  for (const invalid of [-1, 0.5]) await t.rejects(client.witnessRequest(invalid), TypeError);
});

t.test('witness request: a liar gets no false checkpoint or hash into it', async (t) => {
  const chain = createChain(20);
  const { urls, orderers } = await serveLog(t, chain);
  const { main, log } = orderers[0]!;
  const genuine = String(await log.readCheckpoint());
  const { origin, seed } = identifyLog([chain.config])!;
  const text = formatCheckpoint({ origin, size: 99, root: new Uint8Array(32) });
  const bytes = signerFromPem(privateKeyPemOfSeed(seed)).sign(Buffer.from(text));
  const signatures = [{ ...parseCheckpoint(genuine).note.signatures[0]!, bytes }];
  const lies: Partial<LogReads>[] = [
    { readCheckpoint: async () => formatNote({ text, signatures }) },
    { readCheckpoint: async () => genuine.replace(/— .*\n/, '') },
    { readTile: async () => new Uint8Array(1) },
    {
      readTile: (tile) =>
        log.readTile(tile).then((each) => (isRefusal(each) ? each : each.map((byte) => byte ^ 1))),
    },
  ];
  for (const lie of lies) {
    main.transparencyLog = {
      readCheckpoint: () => log.readCheckpoint(),
      proveEntry: (place) => log.proveEntry(place),
      proveEntries: async () => unavailable('Ask for each alone.'),
      readTile: (tile) => log.readTile(tile),
      ...lie,
    };
    checkRequest(t, await clientOf(chain, urls).witnessRequest(7), 7, chain);
  }
});

t.test(
  'client: it adds the signature of the shared key that an orderer has left out',
  async (t) => {
    const chain = createChain(1);
    const { urls, orderers, ids } = await serveLog(t, chain);
    const { main, log } = orderers[0]!;
    const parts = await whenAvailable(() => log.proveEntry({ block: 1, index: 0 }));
    const checkpoint = parts.checkpoint.replace(/— .*\n/, '');
    main.transparencyLog = {
      readCheckpoint: async () => checkpoint,
      proveEntry: async () => ({ ...parts, checkpoint }),
      proveEntries: async () => unavailable('Ask for each alone.'),
      readTile: (tile) => log.readTile(tile),
    };
    const client = clientOf(chain, urls.slice(0, 1));
    t.equal(await client.checkpoint(), parts.checkpoint);
    t.ok((await client.proof(ids[1]![0]!)).endsWith(`\n\n${parts.checkpoint}`));
  },
);

t.test('client: a proof without its envelope has short lines, and is for its ID', async (t) => {
  const chain = createChain(1);
  chain.extend('x'.repeat(60_000));
  const { urls, ids } = await serveLog(t, chain);
  const [client, id] = [clientOf(chain, urls), ids[2]![0]!];
  const [whole, policy] = [await client.proof(id), await client.policy()];
  const short = await client.proof(id, { envelope: false });
  t.ok(short.length < 2_000);
  t.match(verifyProof(crypto, short, policy), { reason: 'incomplete' });
  t.match(verifyProof(crypto, short, policy, parseProof(whole).envelope), { ok: true, id });
  const other = (await client.prove(ids[1]![0]!)).envelope;
  t.match(verifyProof(crypto, short, policy, other), { reason: 'forged' });
  const swapping = new Client({
    orderers: urls,
    retryMs: 0,
    trust: { crypto, genesis: chain.blocks[0]! },
    fetch: (url, init) => fetch(url.replace(id, ids[1]![0]!), init as RequestInit),
  });
  await t.rejects(swapping.proof(id, { envelope: false }), /for another transaction/);
});
