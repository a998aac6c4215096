/** Builds both targets of the Dockerfile. Four containers of each order a transaction, with no program of this machine. */
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { version } from '../../base/version.ts';
import { ordererFolder } from '../../cli/fabric/home.ts';
import { makeVolume } from '../deployment/containers.ts';
import { makeHosts } from '../support/network-namespaces.ts';
import { outputOf, run, skipReason } from '../support/programs.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { until } from '../support/until.ts';
import { buildImages, type ImageContainer, type Images } from './images.ts';

const ids = [1, 2, 3, 4];
const addresses = ids.map((id) => `10.0.0.${id}`).join(' ');
const user = 10001;

/** As in "The image" of docs/containers.md: each container has the folder of one machine, and no capabilities. */
async function orderByRest(t: Test, images: Images): Promise<void> {
  const [folder, hosts] = [await makeTempFolder(t), await makeHosts(t, 4)];
  const common = { target: 'verbatim', options: ['--cap-drop=all'] } as const;
  const home = makeVolume(folder, 'home', user);
  const administrator = {
    ...common,
    host: hosts[4]!,
    mounts: [{ source: home, target: '/home/verbatim' }],
  };
  const shell = (script: string) =>
    images.run({ ...administrator, command: ['sh', '-ec', script] });
  t.match(await shell(`id -u; verbatim network init --hosts ${addresses}`), {
    code: 0,
    stdout: new RegExp(`^${user}\n`),
  });

  const orderers: ImageContainer[] = [];
  for (const id of ids) {
    const volume = join(folder, `volume${id}`);
    for (const name of ['genesis.block', 'clients.json', 'orderers.token', `orderer${id}`])
      cpSync(join(home, 'network', name), join(volume, name), { recursive: true });
    await outputOf(['chown', '-R', `${user}:${user}`, volume]);
    orderers.push({
      ...common,
      host: hosts[id - 1]!,
      environment: { VERBATIM_ORDERER_HOME: `/var/lib/verbatim/orderer${id}` },
      mounts: [{ source: volume, target: '/var/lib/verbatim' }],
    });
  }
  const healthCheck = {
    ...orderers[0]!,
    command: (await images.configOf('verbatim')).Healthcheck!.Test.slice(1),
  };
  t.not((await images.run(healthCheck)).code, 0, 'the health check fails without an orderer');
  const running = await Promise.all(orderers.map((orderer) => images.start(t, orderer)));
  await shell('until verbatim status; do sleep 1; done');
  t.match(await images.run(healthCheck), { code: 0 });

  const submitted = await shell('echo hello | verbatim submit');
  t.match(submitted, { code: 0, stdout: 'block 1, index 0' });
  const [id] = submitted.stdout.split(' ');
  t.match(await shell(`verbatim get receipt ${id} | verbatim verify receipt`), { code: 0 });
  const curl = [...hosts[4]!.commandPrefix, 'curl', '-sfL', '--header', 'accept: text/html'];
  t.match(await run([...curl, '10.0.0.1:8001/']), { code: 0, stdout: /<html/ }, 'the dashboard');
  t.strictSame(await Promise.all(running.map(({ stop }) => stop())), [0, 0, 0, 0]);
}

/** The settings are those in the image and variables, as for Fabric's own image. */
async function orderForFabric(t: Test, images: Images): Promise<void> {
  const [folder, hosts] = [await makeTempFolder(t), await makeHosts(t, 4)];
  const target = 'fabric-orderer';
  const shell = (script: string) =>
    images.run({
      target,
      host: hosts[4]!,
      command: ['sh', '-ec', script],
      environment: { VERBATIM_HOME: '/work/network' },
      mounts: [{ source: folder, target: '/work' }],
    });
  t.match(await shell(`verbatim fabric network init --hosts ${addresses}`), { code: 0 });

  const environment = {
    ORDERER_GENERAL_LISTENADDRESS: '0.0.0.0',
    ORDERER_GENERAL_LOCALMSPID: 'OrdererMSP',
    ORDERER_GENERAL_TLS_ENABLED: 'true',
    ORDERER_ADMIN_LISTENADDRESS: '0.0.0.0:7150',
    ORDERER_ADMIN_TLS_ENABLED: 'true',
    ORDERER_ADMIN_TLS_CERTIFICATE: 'tls/server.crt',
    ORDERER_ADMIN_TLS_PRIVATEKEY: 'tls/server.key',
    ORDERER_ADMIN_TLS_CLIENTROOTCAS: '[tls/ca.crt]',
    ORDERER_VERBATIM_LISTENADDRESS: '0.0.0.0:8001',
    ORDERER_VERBATIM_ACCESS: 'anyone',
  };
  const startOrderer = (id: number) => {
    const mounts = ['msp', 'tls'].map((name) => ({
      source: join(ordererFolder(join(folder, 'network'), id), name),
      target: `/etc/hyperledger/fabric/${name}`,
      isReadOnly: true,
    }));
    return images.start(t, { target, host: hosts[id - 1]!, environment, mounts });
  };
  const running = await Promise.all(ids.map(startOrderer));
  await until(() => running.every(({ log }) => log().includes('Beginning to serve requests')));
  t.match(await shell('verbatim fabric network'), { code: 0 }, 'all four join the channel');

  const writer = 'organizations/peerOrganizations/org1.example.com/users/User1@org1.example.com';
  const submitted = await shell(`export VERBATIM_API=10.0.0.2:8001/channels/mychannel
    echo hello | verbatim submit --msp Org1MSP --msp-folder $VERBATIM_HOME/${writer}/msp`);
  t.match(submitted, { code: 0, stdout: 'block 1, index 0' });
  t.match(
    await shell('verbatim fabric orderer fast-path false'),
    { code: 0 },
    'a config update is ordered through Broadcast, and read through Deliver',
  );
  t.strictSame(await Promise.all(running.map(({ stop }) => stop())), [0, 0, 0, 0]);
}

async function checkVersion(t: Test, images: Images): Promise<void> {
  const [host] = await makeHosts(t, 0);
  const command = ['verbatim', '--version'];
  t.match(await images.run({ target: 'verbatim', host: host!, command }), {
    code: 0,
    stdout: version,
  });
}

/** Without a device, this is what can be checked of RDMA. */
async function checkRdmaFiles(t: Test, images: Images): Promise<void> {
  const [host] = await makeHosts(t, 0);
  const inImage = (command: string) =>
    images.run({
      target: 'verbatim',
      host: host!,
      command: ['sh', '-ec', command],
      options: ['--cap-add=CAP_IPC_LOCK'],
    });
  t.match(await inImage('getcap /usr/local/bin/with-ipc-lock'), { stdout: 'cap_ipc_lock=ep' });
  for (const library of ['libibverbs.so.1', 'librdmacm.so.1']) {
    const listed = await inImage(`/lib/*/ld-linux-*.so.* --list /usr/lib/*/${library}`);
    t.match(listed, { code: 0 }, `the image has all that ${library} needs`);
  }
}

t.test(
  'images: both targets of the Dockerfile are built, and order transactions',
  { skip: skipReason('buildah', 'debootstrap', 'npm', 'curl', 'containers') },
  async (t) => {
    const images = await buildImages(await makeTempFolder(t));
    await t.test('the version', (t) => checkVersion(t, images));
    await t.test('the target verbatim', (t) => orderByRest(t, images));
    await t.test('the target fabric-orderer', (t) => orderForFabric(t, images));
    await t.test('the files for RDMA', (t) => checkRdmaFiles(t, images));
  },
);
