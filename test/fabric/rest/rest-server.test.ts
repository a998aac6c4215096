/** The REST interface, the client library and the command line on channels under Fabric's rules. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { buildServer } from '../../../api/rest/server.ts';
import { version } from '../../../base/version.ts';
import { Client } from '../../../client/client.ts';
import { createEnvelope } from '../../../client/sign/create-envelope.ts';
import { loadLocalMsp } from '../../../fabric/settings/local-msp.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { verifyReceipt } from '../../../ledger/verify/receipt.ts';
import { verbatim } from '../../networks/command-line.ts';
import { Auditor } from '../../support/auditor.ts';
import { TestAuthority } from '../../support/fabric/certificates.ts';
import { FabricOrderers } from '../support/registrars.ts';

/** Starts four orderers with a REST server each. Returns their addresses. */
async function start(t: Test) {
  // There, blocks name their signers by whole identities.
  const network = await FabricOrderers.start(t, '2.5');
  const addresses: string[] = [];
  for (const { registrar } of network.orderers) {
    const server = buildServer(registrar.port, { crypto: nodeCrypto });
    t.teardown(() => server.close());
    addresses.push(await server.listen({ host: '127.0.0.1', port: 0 }));
  }
  return { network, addresses };
}

t.test('REST: channels under the rules of Fabric have receipts and whole chains', async (t) => {
  const { network, addresses } = await start(t);
  const [address = ''] = addresses;
  const early = await fetch(`${address}/v1/chain`);
  t.match([early.status, await early.json()], [404, { code: 'no-such-channel' }]);
  await Promise.all(network.orderers.map(({ registrar }) => registrar.join(network.configBlock)));

  const orderers = addresses.map((each) => `${each}/channels/mychannel`);
  const genesis = network.configBlock;
  const client = new Client({ orderers, trust: { crypto: nodeCrypto, genesis } });
  const [msp, folder] = ['Org1MSP', network.clientFolder];
  const { certificate, signer } = loadLocalMsp({ id: msp, folder }).identity;
  const data = Buffer.from('first');
  const envelope = createEnvelope({ channel: 'mychannel', msp, certificate, signer, data });
  const { id, status } = await client.submit(envelope);
  t.equal(status, 'certified');
  const stranger = new TestAuthority('root').issue({ name: 'client' });
  const { certificate: unknown, signer: own } = stranger;
  const options = { channel: 'mychannel', msp, data };
  const refused = [
    [
      { certificate: unknown, signer: own },
      { code: 'not-a-writer', message: /certificate/ },
    ],
    [{ certificate, signer: own }, { code: 'bad-signature' }],
  ] as const;
  for (const [identity, error] of refused)
    await t.rejects(client.submit(createEnvelope({ ...options, ...identity })), error);
  t.same(await client.envelope(id), envelope);
  const receipt = await client.receipt(id);
  t.match(verifyReceipt(nodeCrypto, receipt, genesis), { ok: true, signatures: 3, block: 1 });
  const fewer = { ...receipt, signatures: receipt.signatures.slice(1) };
  t.match(verifyReceipt(nodeCrypto, fewer, genesis), {
    ok: false,
    why: /2 of the 3 signatures/,
  });
  const streamed: string[] = [];
  for await (const each of client.transactionStream({ until: 1, creator: msp }))
    streamed.push(each.id);
  t.strictSame(streamed, [id]);
  const auditor = new Auditor(nodeCrypto, genesis);
  const [, ...blocks] = await client.storedBlocks(0);
  t.strictSame(
    blocks.map((block) => auditor.check(block)),
    blocks.map(() => undefined),
  );

  const genesisFile = join(network.home, 'genesis.block');
  writeFileSync(genesisFile, genesis);
  const run = (words: readonly string[], input?: string) =>
    verbatim(words, { VERBATIM_API: orderers.join(','), VERBATIM_HOME: network.home }, input);
  const byKey = ['--msp-folder', folder, '--msp', msp, '--idempotency-key'];
  const submitted = await run(['submit', ...byKey, 'order-17'], 'second');
  t.match(submitted, { code: 0, stdout: /^[0-9a-f]{64} {2}block 2, index 0\n$/ });
  t.match(await run(['get', 'tx', '--data', ...byKey, 'order-17']), { code: 0, stdout: 'second' });
  t.match(await run(['get', 'tx', ...byKey, 'order-18']), { code: 1, stderr: /has this key/ });
  const got = await run(['get', 'receipt', submitted.stdout.slice(0, 64)]);
  const verified = await run(['verify', 'receipt', '--genesis', genesisFile], got.stdout);
  t.match(verified, { code: 0, stdout: 'block 2, index 0: 3 of 4 signatures valid\n' });
  const chain = await run(['verify', 'chain', '--genesis', genesisFile]);
  t.match(chain, { code: 0, stdout: /^3 blocks valid/ });
  t.match(await run(['status']), {
    code: 0,
    stdout: new RegExp(`^1 .* ${version} .* ready$`, 'm'),
  });
});
