/** The commands `verbatim fabric …`, without orderers. `cluster/fabric.test.ts` starts some. */

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import { proposeUpdate } from '../../ledger/fabric/update.ts';
import { verbatim } from '../networks/command-line.ts';
import { reserveBasePort } from '../networks/ports.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

async function createHome(t: Test) {
  const folder = await makeTempFolder(t);
  const home = join(folder, 'home');
  const basePort = await reserveBasePort(t);
  const environment = { VERBATIM_HOME: home, VERBATIM_BASE_PORT: String(basePort) };
  const run = (...args: readonly string[]) => verbatim(['fabric', ...args], environment);
  return { folder, home, basePort, run };
}

t.test('fabric network init: creates a network once', async (t) => {
  const { home, run } = await createHome(t);
  const created = await run('network', 'init', '--org', 'Org1', 'Org2', '--channel', 'trade');
  t.equal(created.code, 0, created.stderr);
  t.match(created.stdout, join(home, 'trade.block'));
  const config = fabricConfigOfBlock(nodeCrypto, readFileSync(join(home, 'trade.block')));
  t.equal(config.channel, 'trade');
  t.match(await run('network', 'init'), { code: 1, stderr: /already contains a network/ });
  t.match(await run('network', '--channel', 'other'), { code: 3, stderr: /another --channel/ });
  const { code, stdout } = await run('network', 'status', '--json');
  t.equal(code, 1);
  t.match(JSON.parse(stdout), [{ id: 1, state: 'stopped' }, {}, {}, { id: 4 }]);

  const environment = await run('network', 'env', 'Org2', '--peer');
  t.match(environment.stdout, /^export CORE_PEER_LOCALMSPID='Org2MSP'$/m);
  for (const [, file = ''] of environment.stdout.matchAll(/_(?:FILE|MSPCONFIGPATH)='(.*)'/g)) {
    t.ok(existsSync(file), file);
  }
  const unknown = await run('network', 'env', 'Org3');
  t.match(unknown, { code: 2, stderr: /Organisations: Org1, Org2/ });
});

t.test('fabric network: wrong options change nothing', async (t) => {
  const { home, basePort, run } = await createHome(t);
  for (const [args, message] of [
    [['--org', 'BankMSP=/missing'], /\/missing .*no valid MSP/],
    [['--orderers', '3'], /3 orderers .*no fault/],
    [['--peers', '1.4'], /Allowed choices are 3, 2.5/],
  ] as const) {
    const { code, stderr } = await run('network', ...args);
    t.ok(code === 2 || code === 3, args.join(' '));
    t.match(stderr, message);
  }
  const server = createServer().listen(basePort + 1, '127.0.0.1');
  t.teardown(() => server.close());
  const { code, stderr } = await run('network');
  t.equal(code, 3);
  t.match(stderr, new RegExp(`Port ${basePort + 1} is in use.*VERBATIM_BASE_PORT=\\d+`));
  t.notOk(existsSync(home));
  t.match(await run('network', 'down'), { code: 3, stderr: /no network of/ });
});

t.test('fabric network: orderers on other machines are not started or stopped', async (t) => {
  const { run } = await createHome(t);
  const hosts = ['127.0.0.1', '127.0.0.2', '127.0.0.3', '127.0.0.4'];
  const { stdout } = await run('network', '--hosts', ...hosts);
  t.match(stdout, /orderer4\.example\.com {2}→ {2}127\.0\.0\.4/);
  const unreachable = await run('network');
  t.match(unreachable, { code: 4, stderr: /127\.0\.0\.1:\d+ does not answer/ });
  for (const args of [['down'], ['kill', '1'], ['logs']]) {
    t.match(await run('network', ...args), { code: 3, stderr: /run on other machines/ });
  }
});

t.test('fabric orderer: signs an update of a channel that other tools made', async (t) => {
  const { folder, home, basePort, run } = await createHome(t);
  const other = await createHome(t);
  await Promise.all([run('network', 'init'), other.run('network', 'init')]);
  const organisation = join(home, 'organizations/ordererOrganizations/example.com');
  const block = join(home, 'mychannel.block');
  const output = join(folder, 'update.pb');
  const signer = ['--admin', `OrdererMSP=${join(organisation, 'users/Admin@example.com/msp')}`];
  const offline = [...signer, '--config-block', block, '--output', output];
  const orderer1 = join(organisation, 'orderers/orderer1.example.com');
  const certificates = ['--certificates', `OrdererMSP=${orderer1}`];

  const present = await run('orderer', 'add', `127.0.0.1:${basePort}`, ...certificates, ...offline);
  t.match(present, { code: 0, stdout: /needs no change/ });
  const moved = await run('orderer', 'replace', '1', '10.0.0.9:7050', ...certificates, ...offline);
  t.match(moved, { code: 0, stdout: /signed update is in/ }, moved.stderr);
  const config = fabricConfigOfBlock(nodeCrypto, readFileSync(block));
  const proposal = proposeUpdate(nodeCrypto, config, readFileSync(output));
  if (proposal.kind === 'rejected') throw new Error(proposal.why);
  t.match(proposal.next.consenters[0], { id: 1, host: '10.0.0.9', port: 7050 });

  for (const [args, message] of [
    [['remove', '1', ...offline], /Fewer than 4 orderers/],
    [['fault-model', 'hybrid', ...offline], /needs a counter.* --counter 1=<key>/],
    [['add', ...offline], /address .*new orderer/],
    [['remove', '1', ...signer], /--channel, --orderer and --tls-root/],
    [['remove', '1', '--admin', 'OrdererMSP=/missing', '--output', output], /\/missing/],
  ] as const) {
    const { code, stderr } = await run('orderer', ...args);
    t.not(code, 0, args.join(' '));
    t.match(stderr, message);
    t.notMatch(stderr, /\n {4}at /, 'no stack trace');
  }
  writeFileSync(block, 'no block');
  const malformed = await run('orderer', 'remove', '1', ...offline);
  t.match(malformed, { code: 3, stderr: /mychannel\.block: / });
});
