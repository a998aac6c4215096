/** Commands that were given the URL of one orderer, which may lie about the current chain. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import t, { type Test } from 'tap';
import { toHex } from '../../base/text.ts';
import { fetchConfig } from '../../cli/channel/administration.ts';
import { verifyChain } from '../../cli/client/block-source.ts';
import {
  findGatewayOrderers,
  openClient,
  openSubmittingClient,
  readEvidence,
} from '../../cli/client/readers.ts';
import { submitInputs } from '../../cli/client/submit-inputs.ts';
import { followerOptions } from '../../cli/coordination/chain-options.ts';
import { genesisFile, networkHome } from '../../cli/network/home.ts';
import { fetchNetworkStatus } from '../../cli/status/orderer-states.ts';
import { rootOf } from '../../client/light/configs.ts';
import { encodeBlock, parseBlock } from '../../ledger/block.ts';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import { computeEnvelopeId, parseEnvelope, parseHeaders } from '../../ledger/envelope.ts';
import { concat, toUtf8 } from '../../ledger/protobuf.ts';
import { makeEvidence } from '../../ledger/verify/evidence.ts';
import { mockOrderers, problemResponse, urlOf } from '../client/mock-orderers.ts';
import { members } from '../support/model-chain.ts';
import { TwinChain } from '../support/twin-chain.ts';

const backup = new TwinChain({ hardened: true }).extend();
const abandoned = backup.fork().extend(5);
const current = backup.fork().extend().restart();
const urls = [urlOf(1)];
process.env['VERBATIM_API'] = urlOf(1);

const serve = (t: Test, first: TwinChain) => mockOrderers(t, [first, current, current, current]);
const audit = () => verifyChain(undefined, backup.genesis, () => {});

async function readLatest() {
  writeFileSync(genesisFile(networkHome()), backup.genesis);
  return (await openClient()).header('latest');
}

function setVariable(t: Test, name: string, value: string): void {
  const before = process.env[name] ?? '';
  process.env[name] = value;
  t.teardown(() => Object.assign(process.env, { [name]: before }));
}

for (const [name, chain, result, warning] of [
  ['current', current, { head: { height: 4 } }, /^$/],
  ['outdated', backup, { head: { height: 2 } }, /has 4 blocks by now/],
  ['abandoned', abandoned, /block 6 is not in/, /^$/],
  ['abandoned before the restart block', backup.fork().extend(), /block 2 is not in/, /^$/],
] as const)
  t.test(`single URL: an audit finds out that the chain is ${name}`, async (t) => {
    const warnings = t.capture(console, 'error');
    await serve(t, chain);
    t.match(await audit(), result);
    t.match(warnings.args().join(), warning);
  });

t.test('single URL: an audit fails if only that orderer has the chain restart', async (t) => {
  await serve(t, current.fork().restart());
  await t.rejects(audit(), { exitCode: 4, message: /too few orderers confirm block 4/ });
});

t.test('single URL: the other members decide, even if the orderer names none', async (t) => {
  const { lie } = await serve(t, abandoned);
  t.match(await fetchNetworkStatus(urls), { config: { block: 3 }, doubt: undefined });
  lie(1, /cluster/, () => problemResponse(404, 'not-found'));
  t.match(await fetchConfig(urls), { block: 3 });
  t.match(await readLatest(), { number: '3' });
});

const unconfirmed = { exitCode: 4, message: /only 1 of 4 orderers.*VERBATIM_ASK_MEMBERS=false/ };

t.test('single URL: commands fail while the others are down, and status says so', async (t) => {
  await mockOrderers(t, [abandoned]);
  await t.rejects(audit(), unconfirmed);
  await t.rejects(readLatest(), unconfirmed);
  await t.rejects(readEvidence(), unconfirmed);
  t.match(await fetchNetworkStatus(urls), { doubt: /only 1 of 4 orderers/ });
});

t.test('single URL: the administrator gets no config that no member confirms', async (t) => {
  await mockOrderers(t, [new TwinChain()]);
  for (const _ of [1, 2]) await t.rejects(fetchConfig(urls), unconfirmed);
  setVariable(t, 'VERBATIM_ASK_MEMBERS', 'false');
  t.equal((await fetchConfig(urls)).block, 0);
});

t.test('single URL: an operator can read from a lone survivor', async (t) => {
  const warnings = t.capture(console, 'error');
  const { asked } = await mockOrderers(t, [abandoned]);
  setVariable(t, 'VERBATIM_ASK_MEMBERS', 'false');
  t.match(await audit(), { head: { height: 7 } });
  t.equal((await readLatest()).number, '6');
  t.strictSame(await readEvidence(), []);
  t.strictSame([...asked], urls);
  t.strictSame(warnings.args(), []);
});

t.test('single URL: no member is asked if the orderer chooses block 0', async (t) => {
  const { asked } = await mockOrderers(t, [new TwinChain().extend(6)]);
  t.equal((await (await openClient()).header('latest')).number, '6');
  t.strictSame([...asked], urls);
});

t.test('single URL: an orderer is not believed after it has hidden its config', async (t) => {
  const { lie } = await serve(t, abandoned);
  let count = 0;
  lie(1, /claim/, (truth) => (count++ === 0 ? problemResponse(500, 'internal') : truth()));
  await t.rejects(readLatest());
});

t.test('single URL: an auditor, who may read no report, finds the other members', async (t) => {
  const { lie, urls: all } = await serve(t, current);
  const warnings = t.capture(console, 'error');
  for (const id of [1, 2, 3, 4]) lie(id, /cluster/, () => problemResponse(403, 'not-a-reader'));
  t.same(await findGatewayOrderers(urls, backup.genesis), all);
  t.same(warnings.args(), []);
});

t.test('single URL: a proxy does not take the place of a member', async (t) => {
  const { handlers, lie } = await serve(t, current);
  const proxy = 'http://proxy.invalid';
  const second = handlers.get(urlOf(2))!;
  const deny = () => problemResponse(403, 'forbidden');
  handlers.set(proxy, async (path, init) => (/header/.test(path) ? deny() : second(path, init)));
  lie(1, /header/, deny);
  setVariable(t, 'VERBATIM_API', proxy);
  t.match(await readLatest(), { number: '3' });
});

t.test(
  'single URL: a gateway gets the other members, also while its orderer is down',
  async (t) => {
    t.capture(console, 'error');
    const { handlers, urls: all } = await serve(t, abandoned);
    for (const [url, answer] of handlers)
      handlers.set(url, (path, init) => answer(path.replace(/^.channels.[^/]+/, ''), init));
    const key = join(networkHome(), 'key.pem');
    writeFileSync(key, generateSigner('ed25519').privateKeyPem, { mode: 0o600 });
    writeFileSync(genesisFile(networkHome()), backup.genesis);
    const find = async () =>
      (await followerOptions({ key, msp: 'Gateway' })).orderers.map(({ url }) => url);
    t.same(await find(), all);
    handlers.delete(urlOf(1));
    t.same(await find(), all);
  },
);

t.test('single URL: a gateway does not depend on the only member that it reaches', async (t) => {
  t.capture(console, 'error');
  const { handlers, urls: running } = await mockOrderers(t, [current, current]);
  const find = (given: string[]) => findGatewayOrderers(given, backup.genesis);
  t.same(await find(urls), [1, 2, 3, 4].map(urlOf));
  // The other members may be behind a firewall, so they must not become necessary.
  const proxy = 'http://proxy.invalid';
  handlers.set(proxy, handlers.get(urlOf(1))!);
  t.same(await find([proxy]), [proxy, ...running]);
  t.same(await find(running), running);
  handlers.delete(urlOf(2));
  t.same(await find(urls), [1, 2, 3, 4].map(urlOf), 'it waits for the others');
});

const ordered = backup.fork().extend();
const unsigned = () =>
  new Response(encodeBlock({ ...parseBlock(ordered.blocks[2]!)!, metadata: [] }));

for (const [name, served, submitted, sendBlock, status, warning] of [
  ['is certified', ordered, ordered, undefined, 200, /^$/],
  ['does not exist', backup, ordered, undefined, 503, /^$/],
  ['lacks the transaction', abandoned, ordered, undefined, 503, /^$/],
  ['has no certificate', ordered, ordered, unsigned, 503, /^$/],
  ['is refused', backup, ordered, () => problemResponse(401, 'no-credentials'), 503, /^$/],
] as const)
  t.test(`single URL: submit finds out that the named block ${name}`, async (t) => {
    const warnings = t.capture(console, 'error');
    const { lie } = await mockOrderers(t, [served]);
    writeFileSync(genesisFile(networkHome()), backup.genesis);
    const envelope = parseBlock(submitted.blocks[2]!)!.data[0]!;
    const id = toHex(computeEnvelopeId(nodeCrypto.sha256, envelope));
    const block = { number: '2', index: 0 };
    lie(1, /transactions/, () => Response.json({ id, status: 'certified', block }));
    if (sendBlock) lie(1, /blocks.2$/, sendBlock);
    const inputs = Readable.from([{ data: parseHeaders(parseEnvelope(envelope)!.payload)!.data }]);
    const client = await openSubmittingClient();
    const results = submitInputs(client, inputs, () => envelope, { wait: 'certified', timeout: 1 });
    if (status === 200) t.match((await results.next()).value[1], { id, status });
    else await t.rejects(results.next(), { message: new RegExp(`outcome is unknown.*${id}`, 's') });
    t.match(warnings.args().join(), warning);
  });

async function listPlaces(query = {}) {
  writeFileSync(genesisFile(networkHome()), backup.genesis);
  let numbers = '';
  for await (const { block } of (await openClient()).transactions(query)) numbers += block!.number;
  return numbers;
}

t.test('single URL: an orderer serves what the others have pruned', async (t) => {
  const { ports } = await serve(t, current);
  for (const { main } of ports.slice(1)) main.oldest = 3;
  t.equal(await listPlaces(), '0123');
  t.equal(await listPlaces({ order: 'desc' }), '3210');
  t.equal(await listPlaces({ from: '1', until: '2' }), '12');
  const client = await openClient();
  t.match(await client.block('oldest'), { number: '0' });
  t.match(await client.blocks({ from: 1, until: 1 }).next(), { value: { number: '1' } });
  ports[0]!.main.transaction = async () => ({ status: 'certified', place: { block: 1, index: 0 } });
  const [id] = (await client.block(1)).transactions as [string];
  t.match([await client.transaction(id), await client.receipt(id)], [{ id }, { id }]);
});

t.test('single URL: an orderer omits nothing while the others have all blocks', async (t) => {
  const { lie } = await serve(t, current);
  lie(1, /transactions/, () => Response.json([]));
  t.equal(await listPlaces(), '0123');
});

t.test('single URL: an orderer with two addresses cannot forge a list', async (t) => {
  const { lie, handlers } = await mockOrderers(t, [current, current, current]);
  lie(1, /transactions/, () => Response.json([{ id: 'false', index: 0, block: { number: '1' } }]));
  handlers.set('http://proxy.invalid', handlers.get(urlOf(1))!);
  setVariable(t, 'VERBATIM_API', 'http://proxy.invalid');
  t.equal(await listPlaces(), '0123');
});

t.test('single URL: evidence is read from a forked chain, and without any config', async (t) => {
  t.capture(console, 'error');
  const [left, right] = [backup.fork().reconfigure(), backup.fork().extend().reconfigure()];
  const { lie } = await mockOrderers(t, [left, left, right, right]);
  writeFileSync(genesisFile(networkHome()), backup.genesis);
  const { hash } = rootOf(nodeCrypto, backup.genesis);
  const evidenceOf = (id: number, signer = members[id - 1]!.signer) => {
    const [a, b] = ['a', 'b'].map((content) => {
      const signed = concat([toUtf8('verbatim/new-view/1'), hash, toUtf8(`view${content}`)]);
      return { signed, signature: signer.sign(signed) };
    });
    return makeEvidence(id, 'new-view', [a!, b!], 0);
  };
  lie(1, /evidence/, () => Response.json([evidenceOf(1)]));
  lie(4, /evidence/, () => Response.json([evidenceOf(4), evidenceOf(2, members[3]!.signer)]));
  const read = async () => (await readEvidence()).map(({ consenter }) => consenter);
  t.same(await read(), [1, 4], 'the false item is left out');
  lie(1, /claim/, () => problemResponse(500, 'internal'));
  t.same(await read(), [1]);
});
