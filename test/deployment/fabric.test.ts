/**
 * One Fabric network whose orderers are deployed in all three ways: orderer 1 from the image
 * `fabric-orderer` with the variables and mounts that Fabric's test-network uses, orderers 2 and 3 as
 * pods of the chart, and orderer 4 as the unit of a machine.
 */
import { chmodSync, chownSync, cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { ordererFolder } from '../../cli/fabric/home.ts';
import { verbatim } from '../networks/command-line.ts';
import {
  bootMachine,
  skipReason as machinesSkipReason,
  outputOn,
  untilLogged,
} from '../networks/machines.ts';
import { makeHosts } from '../support/network-namespaces.ts';
import { outputOf, run, skipReason } from '../support/programs.ts';
import { root } from '../support/sources.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { until } from '../support/until.ts';
import { type Manifest, render } from './chart.ts';
import {
  type Container,
  fabricImage,
  makeVolume,
  runContainer,
  runRedirected,
  startContainer,
} from './containers.ts';

const tls = '/var/hyperledger/orderer/tls';
const testNetworkVariables = {
  FABRIC_LOGGING_SPEC: 'INFO',
  ORDERER_GENERAL_LISTENADDRESS: '0.0.0.0',
  ORDERER_GENERAL_LOCALMSPID: 'OrdererMSP',
  ORDERER_GENERAL_LOCALMSPDIR: '/var/hyperledger/orderer/msp',
  ORDERER_GENERAL_BOOTSTRAPMETHOD: 'none',
  ORDERER_GENERAL_CLUSTER_CLIENTCERTIFICATE: `${tls}/server.crt`,
  ORDERER_GENERAL_CLUSTER_CLIENTPRIVATEKEY: `${tls}/server.key`,
  ORDERER_GENERAL_CLUSTER_ROOTCAS: `[${tls}/ca.crt]`,
  ...Object.fromEntries(
    ['GENERAL', 'ADMIN'].flatMap((section) => [
      [`ORDERER_${section}_TLS_ENABLED`, 'true'],
      [`ORDERER_${section}_TLS_CERTIFICATE`, `${tls}/server.crt`],
      [`ORDERER_${section}_TLS_PRIVATEKEY`, `${tls}/server.key`],
      [`ORDERER_${section}_TLS_ROOTCAS`, `[${tls}/ca.crt]`],
    ]),
  ),
  ORDERER_ADMIN_TLS_CLIENTROOTCAS: `[${tls}/ca.crt]`,
  ORDERER_ADMIN_LISTENADDRESS: '0.0.0.0:7150',
  ORDERER_OPERATIONS_LISTENADDRESS: '10.0.0.1:9443',
  ORDERER_METRICS_PROVIDER: 'prometheus',
};

t.test(
  'Fabric: orderers of the image, the chart and the unit order together',
  { skip: skipReason('helm', 'containers', 'curl') || machinesSkipReason() },
  async (t) => {
    const [folder, hosts] = [await makeTempFolder(t), await makeHosts(t, 4)];
    const outside = hosts[4]!.commandPrefix;
    const home = join(folder, 'network');
    const command = (words: string, variables = {}, input = '') =>
      verbatim(words.split(' '), { VERBATIM_HOME: home, ...variables }, input, outside);
    await command('fabric network init --hosts 10.0.0.1 10.0.0.2 10.0.0.3 10.0.0.4');
    const token = (await command('fabric network clients add shop --role operator')).stdout.trim();
    const application = join(folder, 'application');
    await outputOf(['sh', 'deploy/container/add-verbatim.sh', application]);

    // In test-network, the keys belong to the user who created them, and the container runs as root.
    const first = ordererFolder(home, 1);
    await outputOf(['chown', '-R', '1000:1000', first]);
    const standIn: Container = {
      image: fabricImage,
      application,
      host: hosts[0],
      command: ['orderer'],
      environment: testNetworkVariables,
      mounts: [
        { source: join(first, 'msp'), target: '/var/hyperledger/orderer/msp' },
        { source: join(first, 'tls'), target: tls },
        { source: makeVolume(folder, 'ledger1', 0), target: '/var/hyperledger/production/orderer' },
      ],
    };

    const find = await render('fabric.enabled=true', 'drainSeconds=0');
    const pod = find('StatefulSet', 'verbatim').spec.template.spec;
    const { runAsUser: user, fsGroup } = pod.securityContext;
    const containerOf = (id: number, { command, env, volumeMounts }: Manifest): Container => ({
      application,
      host: hosts[id - 1],
      user,
      command: command.map((word: string) => word.replace('$(VERBATIM_ID)', `${id}`)),
      environment: Object.fromEntries(
        env.map(({ name, value = `${id}` }: Manifest) => [name, value]),
      ),
      mounts: volumeMounts.map(({ name, mountPath, readOnly }: Manifest) => ({
        source: join(folder, `${name}-${id}`),
        target: mountPath,
        isReadOnly: readOnly,
      })),
    });
    const [orderer] = pod.containers;
    for (const id of [2, 3]) {
      for (const { name } of [...pod.volumes, { name: 'data' }])
        chmodSync(makeVolume(folder, `${name}-${id}`, 0, fsGroup), 0o2775);
      const keys = join(folder, `keys-${id}/orderer${id}.tgz`);
      await outputOf(['tar', '-czf', keys, '-C', ordererFolder(home, id), 'msp', 'tls']);
      const clients = join(folder, `network-${id}/clients.json`);
      writeFileSync(clients, readFileSync(join(home, 'clients.json')));
      for (const secret of [keys, clients]) {
        chownSync(secret, 0, fsGroup);
        chmodSync(secret, 0o440);
      }
      const settings = find('ConfigMap').data['orderer.yaml'];
      writeFileSync(join(folder, `settings-${id}/orderer.yaml`), settings);
      t.match(await runContainer(containerOf(id, pod.initContainers[0])), { code: 0 });
    }

    const machine = await bootMachine(t, hosts[3]!, folder, { verbatim: root });
    const unit = 'verbatim-fabric-orderer@o4';
    const installed = join(machine.disk, 'var/lib/verbatim-fabric/o4');
    cpSync(ordererFolder(home, 4), installed, { recursive: true });
    await outputOn(
      machine,
      `useradd --system verbatim
      chown -R verbatim: /var/lib/verbatim-fabric
      cp /opt/verbatim/deploy/systemd/verbatim-fabric-orderer@.service /etc/systemd/system/
      systemctl enable --now ${unit}`,
    );

    const running = [standIn, containerOf(2, orderer), containerOf(3, orderer)].map((container) =>
      startContainer(t, container),
    );
    await until(() => running.every(({ log }) => log().includes('Beginning to serve requests')));
    await untilLogged(machine, unit, 'Beginning to serve requests');
    const curl = (...words: string[]) => run([...outside, 'curl', '-sf', ...words]);
    const passes = async (probe: string): Promise<boolean> => {
      const { path, port } = orderer[probe].httpGet;
      const { containerPort } = orderer.ports.find(({ name }: Manifest) => name === port);
      return (await curl(`10.0.0.2:${containerPort}${path}`)).code === 0;
    };
    t.ok(await passes('startupProbe'), 'a pod is live before it has a channel');
    t.match(await command('fabric network'), { code: 0 }, 'all four join the channel');
    await until(() => passes('readinessProbe'));

    const users = join(home, 'organizations/peerOrganizations/org1.example.com/users');
    const submit = `submit --msp Org1MSP --msp-folder ${users}/User1@org1.example.com/msp`;
    const api = { VERBATIM_API: '10.0.0.2:8001/channels/mychannel', VERBATIM_TOKEN: token };
    t.match(await command(submit, api, 'hi'), { code: 0, stdout: 'block 1, index 0' });
    t.not((await curl('10.0.0.2:8101/metrics')).code, 0, 'the metrics of a pod need a token');
    const ownName = /^verbatim_\w+\{.*channel="mychannel"/m;
    const authorization = `authorization: Bearer ${token}`;
    t.match((await curl('-H', authorization, '10.0.0.2:8101/metrics')).stdout, ownName);
    t.match((await curl('10.0.0.1:9443/metrics')).stdout, ownName);

    const backupFile = join(folder, 'chain.backup');
    for (const container of [standIn, containerOf(2, orderer)]) {
      const backup = { ...container, command: ['verbatim', 'backup', '-'] };
      t.match(await runRedirected(backup, '>', backupFile), { code: 0 });
    }
    t.strictSame(await Promise.all(running.map(({ stop }) => stop())), [0, 0, 0]);
    await outputOn(machine, `systemctl stop ${unit}`);
    await untilLogged(machine, unit, 'Deactivated successfully');
    t.ok(existsSync(join(folder, 'ledger1/mychannel')), 'the ledger is in the volume');
    const restore = 'verbatim restore --home /var/lib/verbatim/ledger -'.split(' ');
    const { mounts } = containerOf(3, orderer);
    const restorer = { application, command: restore, mounts: mounts.slice(0, 2) };
    t.match(await runRedirected(restorer, '<', backupFile), { code: 0 });
  },
);
