/** A block 0 on this machine is binding, whichever network answers at the addresses. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { findGatewayOrderers, openSubmittingClient } from '../../cli/client/readers.ts';
import { findRoot } from '../../cli/client/trusted-root.ts';
import { channelUrl, genesisFile, networkHome } from '../../cli/network/home.ts';
import { fetchNetworkStatus } from '../../cli/status/orderer-states.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { mockOrderers, problemResponse } from '../client/mock-orderers.ts';
import { verbatim } from '../networks/command-line.ts';
import { transactionIdOf, Writer } from '../support/fake-port.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { startTestApi } from '../support/test-api.ts';
import { TwinChain } from '../support/twin-chain.ts';

const [own, other] = [new TwinChain().extend(), new TwinChain().extend()];
const refusal = { exitCode: 6, message: /^Another network answers at .*\(other-chain\)$/ };

/** An orderer with one transaction, and a home with a client key and the block 0 of another network. */
async function startOtherNetwork(t: Test) {
  const { port, url } = await startTestApi(t);
  const envelope = new Writer().envelope('secret');
  port.main.extend(envelope);
  const home = await makeTempFolder(t);
  mkdirSync(join(home, 'client'));
  const { privateKeyPem } = generateSigner('p256');
  writeFileSync(join(home, 'client/key.pem'), privateKeyPem, { mode: 0o600 });
  writeFileSync(genesisFile(home), own.genesis);
  const environment = { VERBATIM_HOME: home, VERBATIM_API: url, VERBATIM_ASK_MEMBERS: 'false' };
  const run = (words: string) => verbatim(words.split(' '), environment, 'data');
  return { port, home, run, id: transactionIdOf(envelope) };
}

t.test('other network: no command prints its data, or sends it any', async (t) => {
  const { port, run, id } = await startOtherNetwork(t);
  for (const words of [
    'get transactions',
    `get tx ${id}`,
    `get receipt ${id}`,
    'get evidence',
    'get anchor',
    'get block --channel trade',
    'tail',
    'submit',
    'status --json',
    'status --history',
    'network settings',
    'verify chain',
  ]) {
    const { code, stdout, stderr } = await run(words);
    t.strictSame({ code, stdout }, { code: 6, stdout: '' }, words);
    t.match(stderr, /^Another network answers at .*VERBATIM_HOME.*--genesis/, words);
  }
  t.equal(port.main.chain().height, 2);
});

t.test('other network: commands use it if --genesis names its block 0', async (t) => {
  const { port, home, run, id } = await startOtherNetwork(t);
  const [block, file] = [await port.main.block(0), join(home, 'other.block')];
  if ('bytes' in block) writeFileSync(file, block.bytes);
  t.equal((await run(`get tx ${id} --data --genesis ${file}`)).stdout, 'secret');
  t.match((await run(`submit --genesis ${file}`)).stdout, / {2}block 2, index 0\n$/);
  t.equal(JSON.parse((await run(`status --json --genesis ${file}`)).stdout)[0].height, '3');
});

async function serve(t: Test, chains: readonly TwinChain[]) {
  const mock = await mockOrderers(t, chains);
  process.env['VERBATIM_API'] = mock.urls.join();
  writeFileSync(genesisFile(networkHome()), own.genesis);
  /** The orderers that have got a transaction. */
  const receivers: number[] = [];
  for (const id of chains.keys().map((row) => row + 1))
    mock.lie(id, /^.v1.transactions\?/, () => {
      receivers.push(id);
      return problemResponse(403, 'not-a-writer');
    });
  return { ...mock, receivers };
}

const submit = async () => (await openSubmittingClient()).submit(new Writer().envelope('a'));

t.test('other network: at one address, it gets no transaction and no row', async (t) => {
  const { urls, receivers } = await serve(t, [other, own, own, own]);
  await t.rejects(submit(), { code: 'not-a-writer' });
  t.strictSame(receivers, [2, 3]);
  t.strictSame(
    (await fetchNetworkStatus(urls)).states.map(({ readiness }) => readiness),
    ['other network', 'ready', 'ready', 'ready'],
  );
});

t.test('other network: it gets no transaction if it does not know the token', async (t) => {
  const { lie, receivers } = await serve(t, [other]);
  lie(1, /^(?!.v1.transactions\?)/, () => problemResponse(401, 'no-credentials'));
  await t.rejects(submit(), { code: 'no-credentials' });
  t.strictSame(receivers, []);
});

t.test('other network: no gateway starts, although all its orderers agree', async (t) => {
  const { urls } = await serve(t, [other, other, other, other]);
  await t.rejects(findGatewayOrderers(urls, own.genesis), refusal);
});

t.test('other network: a damaged block 0 is not replaced by its own', async (t) => {
  const { urls } = await serve(t, [other, other, other, other]);
  writeFileSync(genesisFile(networkHome()), own.genesis.subarray(0, 100));
  await t.rejects(findRoot(urls), { exitCode: 3, message: /Copy it again/ });
});

t.test('other network: the block of a local Fabric network binds its channel', async (t) => {
  const { urls, handlers } = await serve(t, [other]);
  const answer = handlers.get(urls[0]!)!;
  handlers.set(urls[0]!, (path, init) => answer(path.replace('/channels/trade', ''), init));
  const url = channelUrl(urls[0]!, 'trade');
  process.env['VERBATIM_API'] = url;
  await t.rejects(findRoot([url]), { message: /those of channel main/ }, 'another home does not');
  writeFileSync(join(networkHome(), 'trade.block'), own.genesis);
  await t.rejects(findRoot([url]), refusal);
});
