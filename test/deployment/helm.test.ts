/** Renders the Helm chart, and runs its pods as a kubelet would: from empty volumes, with fsGroup. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, chownSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { parse } from 'yaml';
import { verbatim } from '../networks/command-line.ts';
import { makeHosts } from '../support/network-namespaces.ts';
import { readProjectFile, run, skipReason } from '../support/programs.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { TestAuthority } from '../support/test-certificates.ts';
import { until } from '../support/until.ts';
import { type Manifest, render } from './chart.ts';
import {
  type Container,
  makeVolume,
  runContainer,
  runRedirected,
  startContainer,
} from './containers.ts';

t.test(
  'chart: orderers, counters and a gateway start from nothing, and an orderer with a lost volume does not vote as before',
  { skip: skipReason('helm', 'containers', 'curl') },
  async (t) => {
    const find = await render(
      'replicas=3,faultModel=hybrid',
      'tls.secret=verbatim-tls',
      'drainSeconds=0',
      'gateways.enabled=true',
      // As on OpenShift, the image has no names for these users.
      'podSecurityContext.runAsUser=1000680000,counter.runAsUser=1000680001',
      'podSecurityContext.runAsGroup=1000680000,podSecurityContext.fsGroup=1000680000',
    );
    const pod = find('StatefulSet', 'verbatim').spec.template.spec;
    const gatewayPod = find('StatefulSet', 'verbatim-gateway').spec.template.spec;
    const { runAsUser: user, runAsGroup: group, fsGroup } = pod.securityContext;
    const [folder, hosts] = [await makeTempFolder(t), await makeHosts(t, 3)];
    const outside = hosts[3]!;
    await run([...outside.commandPrefix, 'ip', 'link', 'set', 'lo', 'up']);
    const ids = [1, 2, 3];
    /** The gateway runs on the host after those of the orderers. */
    const gatewayId = 4;
    const names = ids.map((id) => `verbatim-${id}.verbatim-orderers.ledger.svc.cluster.local`);
    const hostsFile = join(folder, 'hosts');
    writeFileSync(hostsFile, ids.map((id) => `10.0.0.${id} ${names[id - 1]}\n`).join(''));

    const home = join(folder, 'network');
    await verbatim(['network', 'init', '--fault-model=hybrid', '--hosts', ...names], {
      VERBATIM_HOME: home,
    });
    const addClient = 'network clients add gateways --role reader'.split(' ');
    const token = (await verbatim(addClient, { VERBATIM_HOME: home })).stdout.trim();
    const read = (file: string): Buffer => readFileSync(join(home, file));
    const counterFiles: Record<string, string | Buffer> = {};
    for (const id of ids) {
      const show = ['counter', 'show', '--home', join(home, `counter${id}`)];
      counterFiles[`counter${id}.entry`] = (await verbatim(show, {})).stdout;
      counterFiles[`counter${id}.pem`] = read(`counter${id}/key.pem`);
    }
    const authority = new TestAuthority();
    const server = authority.issue('orderer', ['*.verbatim-orderers.ledger.svc.cluster.local']);
    const ca = { 'ca.crt': authority.certificate };
    const network = ['genesis.block', 'clients.json', 'orderers.token'];
    const contents: Record<string, Record<string, string | Buffer>> = {
      'verbatim-settings': find('ConfigMap', 'verbatim-settings').data,
      'verbatim-network': Object.fromEntries(network.map((file) => [file, read(file)])),
      'verbatim-keys': Object.fromEntries(
        ids.map((id) => [`orderer${id}.pem`, read(`orderer${id}/key.pem`)]),
      ),
      'verbatim-counters': counterFiles,
      'verbatim-tls': { 'tls.crt': server.certificate, 'tls.key': server.key, ...ca },
      'verbatim-gateway': { 'key.pem': read('client/key.pem'), token },
      'service-account': { token: 'seed-token', namespace: 'ledger', ...ca },
    };
    const api = authority.issue('kubernetes', [outside.address]);
    const apiArgs = [api.certificate, api.key, 'seed-token', 'ledger'];
    const apiProgram = [process.execPath, join(import.meta.dirname, 'kubernetes-api.js')];
    const [nsenter = '', ...prefix] = outside.commandPrefix;
    const apiServer = spawn(nsenter, [...prefix, ...apiProgram, ...apiArgs]);
    t.teardown(() => apiServer.kill('SIGKILL'));
    await once(apiServer.stdout, 'data');

    /** Volumes belong to root and to fsGroup, which may read the files of Secrets. */
    const mountVolume = (id: number, name: string): string => {
      const volume = makeVolume(folder, `${name}-${id}`, 0, fsGroup);
      chmodSync(volume, 0o2775);
      const { volumes } = id === gatewayId ? gatewayPod : pod;
      const { secret, configMap } = volumes.find((one: Manifest) => one.name === name) ?? {};
      const files = contents[secret?.secretName ?? configMap?.name ?? name] ?? {};
      for (const [file, content] of readdirSync(volume).length > 0 ? [] : Object.entries(files)) {
        if (secret?.items?.every(({ key }: Manifest) => key !== file)) continue;
        writeFileSync(join(volume, file), content, { mode: secret?.defaultMode ?? 0o644 });
        chownSync(join(volume, file), 0, fsGroup);
      }
      return volume;
    };
    const variableOf = (id: number, { name, value, valueFrom }: Manifest): [string, string] => {
      const { secretKeyRef: secret } = valueFrom ?? {};
      return [name, value ?? (secret ? contents[secret.name]![secret.key] : `${id}`)];
    };
    const containerOf = (
      id: number,
      { command, env = [], volumeMounts, securityContext }: Manifest,
    ): Container => ({
      host: hosts[id - 1],
      user: securityContext.runAsUser ?? user,
      group,
      command: command.map((word: string) => word.replace(`$(${env[0]?.name})`, `${id}`)),
      environment: {
        ...Object.fromEntries(env.map((variable: Manifest) => variableOf(id, variable))),
        KUBERNETES_SERVICE_HOST: outside.address,
      },
      mounts: [
        { source: hostsFile, target: '/etc/hosts', isReadOnly: true },
        ...volumeMounts.map(({ name, mountPath, readOnly }: Manifest) => ({
          source: mountVolume(id, name),
          target: mountPath,
          isReadOnly: readOnly,
        })),
      ],
    });
    const [[seedCounter, seed], [orderer, counter]] = [pod.initContainers, pod.containers];
    const [gateway] = gatewayPod.containers;
    const startPod = async (id: number, stdout: string) => {
      rmSync(join(folder, `key-${id}`), { recursive: true, force: true });
      t.match(await runContainer(containerOf(id, seed)), { code: 0, stdout, stderr: /^$/ });
      t.match(await runContainer(containerOf(id, seedCounter)), { code: 0, stderr: /^$/ });
      const [first, second] = [orderer, counter].map((one) =>
        startContainer(t, containerOf(id, one)),
      );
      return { log: first!.log, stop: async () => (await first!.stop()) || second!.stop() };
    };
    const passes = async (id: number, probe: string): Promise<boolean> => {
      const container = id === gatewayId ? gateway : orderer;
      const { scheme = 'http', path, port } = container[probe].httpGet;
      const { containerPort } = container.ports.find(({ name }: Manifest) => name === port);
      const url = `${scheme}://${hosts[id - 1]!.address}:${containerPort}${path}`;
      // A kubelet does not verify the certificate, either.
      return (await run([...outside.commandPrefix, 'curl', '-sfk', url])).code === 0;
    };
    const untilReady = (id: number) => until(() => passes(id, 'readinessProbe'));
    const submit = () => {
      const environment = {
        VERBATIM_HOME: home,
        VERBATIM_CA: join(folder, 'tls-1/ca.crt'),
        VERBATIM_API: names.map((name) => `${name}:8001`).join(),
      };
      const withNames = ['bwrap', '--dev-bind', '/', '/', '--ro-bind', hostsFile, '/etc/hosts'];
      return verbatim(['submit'], environment, 'hi', [...outside.commandPrefix, ...withNames]);
    };

    await startPod(1, 'first folder');
    await until(() => passes(1, 'startupProbe'));
    t.equal(await passes(1, 'readinessProbe'), false, 'the first pod is live, and not ready');
    const [second, third] = await Promise.all([2, 3].map((id) => startPod(id, 'first folder')));
    for (const id of ids) await untilReady(id);
    t.match(await submit(), { code: 0, stdout: 'block 1, index 0' });
    t.strictSame(readdirSync(join(folder, 'key-1')), ['key.pem']);
    t.notMatch(JSON.stringify(orderer.volumeMounts), /keys"|"counter"|service-account/);
    const { command } = counter.livenessProbe.exec;
    t.match(await runContainer(containerOf(1, { ...counter, command })), { code: 0 });

    t.strictSame(await Promise.all([second!.stop(), third!.stop()]), [0, 0]);
    for (const volume of ['data-3', 'counter-3']) rmSync(join(folder, volume), { recursive: true });
    const emptied = await startPod(3, 'had a folder before');
    await until(() => passes(3, 'startupProbe'));
    t.equal(await passes(1, 'readinessProbe'), false, 'it does not complete a quorum');
    await startPod(2, 'keeps its folder');
    await untilReady(3);
    t.match(await submit(), { stdout: 'block 3, index 0' }, 'block 2 begins the new epoch');
    t.notMatch(emptied.log(), 'API of another orderer not usable');

    const backupFile = join(folder, 'chain.backup');
    const backup = { ...orderer, command: ['verbatim', 'backup', '-'] };
    t.match(await runRedirected(containerOf(1, backup), '>', backupFile), { code: 0 });
    t.equal(await emptied.stop(), 0);
    const [restorer] = parse(readProjectFile('deploy/helm/restore-pod.yaml')).spec.containers;
    const restore = { ...restorer, command: ['verbatim', 'restore', '-'] };
    t.match(await runRedirected(containerOf(3, restore), '<', backupFile), { code: 0 });
    await startPod(3, 'keeps its folder');
    await untilReady(3);

    const runningGateway = startContainer(t, containerOf(gatewayId, gateway));
    await untilReady(gatewayId);
    t.ok(await passes(gatewayId, 'livenessProbe'));
    const create = ['coordination', 'create', '/a', 'b', '--server', `${outside.address}:2181`];
    t.match(await verbatim(create, {}, '', outside.commandPrefix), { code: 0 });
    t.equal(await runningGateway.stop(), 0);
  },
);
