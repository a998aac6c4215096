/** Commands that were given the URL of one orderer, which may lie about the current chain. */
import { writeFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import t, { type Test } from 'tap';
import { toHex } from '../../base/text.ts';
import { fetchConfig } from '../../cli/channel/config-change.ts';
import { verifyChain } from '../../cli/client/block-source.ts';
import { openClient, readConfirmed } from '../../cli/client/chain-survey.ts';
import { fetchNetworkStatus } from '../../cli/client/orderer-states.ts';
import { submitInputs } from '../../cli/client/submit-inputs.ts';
import { genesisFile, networkHome } from '../../cli/network/home.ts';
import { encodeBlock, parseBlock } from '../../ledger/block.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { computeEnvelopeId, parseEnvelope, parseHeaders } from '../../ledger/envelope.ts';
import { mockOrderers, problemResponse, urlOf } from '../client/mock-orderers.ts';
import { TwinChain } from '../support/twin-chain.ts';

const backup = new TwinChain({ hardened: true }).extend();
const abandoned = backup.fork().extend(5);
const current = backup.fork().extend().restart();
const urls = [urlOf(1)];
process.env['VERBATIM_API'] = urlOf(1);

const serve = (t: Test, first: TwinChain) => mockOrderers(t, [first, current, current, current]);
const audit = () => verifyChain(undefined, backup.genesis, () => {});
const readLatest = () => readConfirmed(backup.genesis, (client) => client.header('latest'));

for (const [name, chain, result, warning] of [
  ['current', current, { head: { height: 4 } }, /^$/],
  ['outdated', backup, { head: { height: 2 } }, /has 4 blocks by now/],
  ['falsely restarted', current.fork().restart(), { head: { height: 5 } }, /too few orderers/],
  ['abandoned', abandoned, /block 6 is not in the chain/, /^$/],
  ['abandoned before the restart block', backup.fork().extend(), /block 2 is not in/, /^$/],
] as const)
  t.test(`single URL: an audit finds out that the chain is ${name}`, async (t) => {
    const warnings = t.capture(console, 'error');
    await serve(t, chain);
    t.match(await audit(), result);
    t.match(warnings.args().join(), warning);
  });

t.test('single URL: the other members decide, even if the orderer names none', async (t) => {
  const { lie } = await serve(t, abandoned);
  t.match(await fetchNetworkStatus(urls), { config: { block: 3 }, doubt: undefined });
  lie(1, /cluster/, () => problemResponse(404, 'not-found'));
  t.match(await fetchConfig(urls), { block: 3 });
  t.match(await readLatest(), { number: '3' });
});

t.test('single URL: commands work while the others are down, and say so', async (t) => {
  const warnings = t.capture(console, 'error');
  await mockOrderers(t, [abandoned]);
  const doubt = /only 1 of 4 orderers/;
  t.match(await audit(), { head: { height: 7 } });
  t.match(await readLatest(), { number: '6' });
  t.match(warnings.args(), [[doubt], [doubt]]);
  t.match(await fetchNetworkStatus(urls), { doubt });
});

const ordered = backup.fork().extend();
const unsigned = () =>
  new Response(encodeBlock({ ...parseBlock(ordered.blocks[2]!)!, metadata: [] }));
const foreign = new TwinChain().extend(2);

for (const [name, served, submitted, sendBlock, status, warning] of [
  ['is certified', ordered, ordered, undefined, 200, /^$/],
  ['does not exist', backup, ordered, undefined, 503, /^$/],
  ['lacks the transaction', abandoned, ordered, undefined, 503, /^$/],
  ['has no certificate', ordered, ordered, unsigned, 503, /^$/],
  ['is refused', backup, ordered, () => problemResponse(401, 'no-credentials'), 200, /not proved/],
  ['is of another network', foreign, foreign, undefined, 200, /another block 0/],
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
    const client = await openClient({ isSubmitting: true });
    const results = submitInputs(client, inputs, () => envelope, { wait: 'certified', timeout: 1 });
    t.match((await results.next()).value[1], { id, status });
    t.match(warnings.args().join(), warning);
  });
