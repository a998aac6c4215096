import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import { createFabricNetwork } from '../../cli/fabric/create-network.ts';
import { adminAddress, administratorFolder, ordererFolder } from '../../cli/fabric/home.ts';
import { parseOrganisations } from '../../cli/fabric/options.ts';
import { ParticipationClient, readAdminTls } from '../../cli/fabric/participation.ts';
import { blockFile } from '../../cli/network/fabric-files.ts';
import { reserveBasePort } from '../networks/ports.ts';
import { root } from '../support/sources.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const program = join(root, 'deploy/orderer.mjs');

function run(args: readonly string[], environment: Readonly<Record<string, string>>) {
  const env = { ...process.env, ...environment };
  return spawn(process.execPath, [program, ...args], { env, stdio: ['ignore', 'pipe', 'pipe'] });
}

async function resultOf(child: ChildProcess) {
  const exit = once(child, 'exit');
  const [stdout, stderr] = await Promise.all([text(child.stdout!), text(child.stderr!)]);
  return { stdout, stderr, code: (await exit)[0] };
}

/** Resolves with the log as soon as it has the line for which scripts wait. */
async function start(t: Test, folder: string) {
  const child = run([], { FABRIC_CFG_PATH: folder });
  t.teardown(() => child.kill('SIGKILL'));
  let log = '';
  for await (const chunk of child.stderr.iterator({ destroyOnReturn: false })) {
    log += chunk;
    if (log.includes('Beginning to serve requests')) break;
  }
  child.stderr.resume();
  return { child, log };
}

t.test('executable: prints its version, and refuses an unknown command', async (t) => {
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const printed = await resultOf(run(['version'], {}));
  t.match(printed.stdout, `orderer:\n Version: ${version}\n Commit SHA: `);
  t.equal(printed.code, 0);
  t.match(await resultOf(run(['stop'], {})), { code: 1, stderr: /unexpected stop, try --help/ });
});

t.test('executable: a start that fails names the cause', async (t) => {
  const folder = await makeTempFolder(t);
  const refused = async (environment: Readonly<Record<string, string>>, why: RegExp) => {
    const result = await resultOf(run(['start'], { FABRIC_CFG_PATH: folder, ...environment }));
    t.match(result, { code: 1, stderr: why });
  };
  writeFileSync(join(folder, 'orderer.yaml'), 'General: { ListenPort: x }');
  await refused({}, /^orderer failed: General\.ListenPort in .*orderer\.yaml must be /m);
  await refused(
    { ORDERER_GENERAL_LISTENPORT: '7050' },
    /^orderer failed: MSP folder .*\/msp does not exist$/m,
  );
  await refused({ FABRIC_LOGGING_SPEC: 'loud' }, /^orderer failed: invalid logging spec.*'loud'/m);
});

t.test('executable: serves joined channels again after a restart', async (t) => {
  const home = join(await makeTempFolder(t), 'network');
  const basePort = await reserveBasePort(t);
  const channel = 'mychannel';
  await createFabricNetwork(home, {
    channel,
    peers: '3',
    basePort,
    orderers: [1, 2, 3, 4],
    organisations: parseOrganisations(['Org1']),
  });
  const folder = ordererFolder(home, 1);
  const admin = new ParticipationClient(
    adminAddress({ basePort }, 1),
    readAdminTls(join(administratorFolder(home), 'tls')),
  );
  const first = await start(t, folder);
  t.match(first.log, /INFO \[orderer\.common\.server\] -> Beginning to serve requests\n/);
  t.equal(await admin.find(channel), undefined);
  const joined = await admin.join(readFileSync(blockFile({ home, channel })));
  t.match(joined, { consensusRelation: 'consenter', height: 1 });
  first.child.kill('SIGTERM');
  t.strictSame(await once(first.child, 'exit'), [0, null]);

  const second = await start(t, folder);
  t.match(await admin.find(channel), { consensusRelation: 'consenter', height: 1 });
  second.child.kill('SIGINT');
  t.strictSame(await once(second.child, 'exit'), [0, null]);
});
