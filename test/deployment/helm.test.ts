/** Renders the Helm chart, and runs its pods as a kubelet would: from empty volumes, with fsGroup. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, chownSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { parseAllDocuments } from 'yaml';
import { loadConfig } from '../../orderer/config.ts';
import { verbatim } from '../support/command-line.ts';
import { makeHosts } from '../support/network-namespaces.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { TestAuthority } from '../support/test-certificates.ts';
import { type Container, image, makeVolume, runContainer, startContainer } from './containers.ts';
import { outputOf, run, skipReason, until } from './tools.ts';

// biome-ignore lint/suspicious/noExplicitAny: objects of Kubernetes, as the chart renders them
type Manifest = any;

const chart = 'deploy/helm/verbatim';
const flags = (values: readonly string[]): string[] =>
  ['image.repository=registry.example.com/verbatim', ...values].map((value) => `--set=${value}`);
const template = (values: readonly string[]): string[] => [
  ...['helm', 'template', 'verbatim', chart, '--namespace=ledger', '--kube-version=1.28.0'],
  ...flags(values),
];

/** Returns a function that finds an object by its kind, and by its name if there are several. */
async function render(...values: string[]): Promise<(kind: string, name?: string) => Manifest> {
  const objects = parseAllDocuments(await outputOf(template(values))).map((one) => one.toJS());
  return (kind, name) =>
    objects.find((object) => object?.kind === kind && (!name || object.metadata.name === name));
}

const rdma = ['rdma.enabled=true', 'rdma.addresses={10.9.0.1,10.9.0.2,10.9.0.3,10.9.0.4}'];

t.test('chart: the objects allow a cold start', { skip: skipReason('helm') }, async (t) => {
  t.match(await run(['helm', 'lint', '--strict', chart, ...flags([])]), { code: 0 });
  const find = await render();
  const { spec } = find('StatefulSet');
  t.equal(spec.podManagementPolicy, 'Parallel');
  t.match(find('Service', spec.serviceName).spec, { publishNotReadyAddresses: true });
  const [orderer] = spec.template.spec.containers;
  t.strictSame(orderer.command, image.command);
  const live = { httpGet: { path: '/livez' } };
  t.match(orderer, { startupProbe: live, livenessProbe: live });
  const { podAntiAffinity } = spec.template.spec.affinity;
  t.match(podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution, [
    { topologyKey: 'kubernetes.io/hostname', labelSelector: spec.selector },
  ]);
});

t.test('chart: the disruption budget is f', { skip: skipReason('helm') }, async (t) => {
  for (const [replicas, faults] of Object.entries({ 4: 1, 6: 1, 7: 2, 16: 5 })) {
    const find = await render(`replicas=${replicas}`);
    t.equal(find('PodDisruptionBudget').spec.maxUnavailable, faults);
  }
});

t.test('chart: RDMA, client certificates, monitoring', { skip: skipReason('helm') }, async (t) => {
  const find = await render(
    ...rdma,
    'tls.secret=tls,tls.clientCaSecret=clients,settings.api.signForClients=false',
    'monitoring.serviceMonitor.enabled=true,monitoring.serviceMonitor.tokenSecret=metrics',
    'monitoring.prometheusRule.enabled=true',
  );
  t.match(find('StatefulSet').spec.template.spec.containers[0], {
    command: ['with-ipc-lock'],
    resources: { limits: { 'rdma/hca_shared_devices_a': 1, memory: '2Gi' } },
    securityContext: { capabilities: { add: ['IPC_LOCK'] } },
  });
  const file = find('ConfigMap').data['orderer.json'];
  t.match(loadConfig({ home: '/', file, environment: { VERBATIM_ID: '2' }, flags: {} }), {
    api: { signForClients: false, access: 'clients' },
    transport: { provider: 'verbs', addresses: { 2: '10.9.0.2:7002' }, fallback: { 2: /:7001$/ } },
    tls: { clientCaFile: '/etc/verbatim/client-ca/ca.crt' },
  });
  t.match(find('ServiceMonitor').spec.endpoints, [{ scheme: 'https', authorization: Object }]);
  t.match(find('PrometheusRule').spec.groups[0].rules[0], { alert: 'VerbatimNoOrderer' });
});

t.test('chart: invalid values are rejected', { skip: skipReason('helm') }, async (t) => {
  const cases = {
    'replicas=3': /replicas/,
    'replica=4': /replica/,
    'access=owner': /access/,
    'image.repository=': /image.repository is missing/,
    'rdma.enabled=true': /one address for each orderer/,
    'tls.clientCaSecret=clients': /needs tls.secret/,
    'monitoring.serviceMonitor.enabled=true': /tokenSecret is missing/,
    'settings.copiedFolder=vote': /cannot be set/,
  };
  for (const [value, stderr] of Object.entries(cases))
    t.match(await run(template([value])), { code: 1, stderr }, value);
});

t.test(
  'chart: pods with TLS start from nothing, and one with a lost volume does not vote as before',
  { skip: skipReason('helm', 'containers', 'curl') },
  async (t) => {
    const find = await render('tls.secret=verbatim-tls', 'drainSeconds=0');
    const pod = find('StatefulSet').spec.template.spec;
    const { runAsUser: user, fsGroup } = pod.securityContext;
    const [folder, hosts] = [await makeTempFolder(t), await makeHosts(t, 4)];
    const outside = hosts[4]!;
    const ids = [1, 2, 3, 4];
    const names = ids.map((id) => `verbatim-${id}.verbatim-orderers.ledger.svc.cluster.local`);
    const hostsFile = join(folder, 'hosts');
    writeFileSync(hostsFile, ids.map((id) => `10.0.0.${id} ${names[id - 1]}\n`).join(''));

    const home = join(folder, 'network');
    await verbatim(['network', 'init', '--hosts', ...names], { VERBATIM_HOME: home });
    const read = (file: string): Buffer => readFileSync(join(home, file));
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
      'verbatim-tls': { 'tls.crt': server.certificate, 'tls.key': server.key, ...ca },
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
      const { secret, configMap } = pod.volumes.find((one: Manifest) => one.name === name) ?? {};
      const files = contents[secret?.secretName ?? configMap?.name ?? name] ?? {};
      for (const [file, content] of readdirSync(volume).length > 0 ? [] : Object.entries(files)) {
        writeFileSync(join(volume, file), content, { mode: secret?.defaultMode ?? 0o644 });
        chownSync(join(volume, file), 0, fsGroup);
      }
      return volume;
    };
    const containerOf = (id: number, { command, env, volumeMounts }: Manifest): Container => ({
      host: hosts[id - 1],
      user,
      command: command.map((word: string) => word.replace(`$(${env[0].name})`, `${id}`)),
      environment: { [env[0].name]: `${id}`, KUBERNETES_SERVICE_HOST: outside.address },
      mounts: [
        { source: hostsFile, target: '/etc/hosts', isReadOnly: true },
        ...volumeMounts.map(({ name, mountPath, readOnly }: Manifest) => ({
          source: mountVolume(id, name),
          target: mountPath,
          isReadOnly: readOnly,
        })),
      ],
    });
    const [seed, orderer] = [pod.initContainers[0], pod.containers[0]];
    const startPod = async (id: number, stdout: string) => {
      rmSync(join(folder, `key-${id}`), { recursive: true, force: true });
      t.match(await runContainer(containerOf(id, seed)), { code: 0, stdout, stderr: /^$/ });
      return startContainer(t, containerOf(id, orderer));
    };
    const passes = async (id: number, probe: string): Promise<boolean> => {
      const { scheme, path, port } = orderer[probe].httpGet;
      const { containerPort } = orderer.ports.find(({ name }: Manifest) => name === port);
      const url = `${scheme}://10.0.0.${id}:${containerPort}${path}`;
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
    const [, third, fourth] = await Promise.all(
      [2, 3, 4].map((id) => startPod(id, 'first folder')),
    );
    for (const id of ids) await untilReady(id);
    t.match(await submit(), { code: 0, stdout: 'block 1, index 0' });
    t.strictSame(readdirSync(join(folder, 'key-1')), ['key.pem']);
    t.notMatch(JSON.stringify(orderer.volumeMounts), /"keys"|service-account/);

    t.strictSame(await Promise.all([third!.stop(), fourth!.stop()]), [0, 0]);
    rmSync(join(folder, 'data-4'), { recursive: true });
    const emptied = await startPod(4, 'had a folder before');
    await until(() => passes(4, 'startupProbe'));
    t.equal(await passes(1, 'readinessProbe'), false, 'it does not complete a quorum');
    await startPod(3, 'keeps its folder');
    await untilReady(4);
    t.match(await submit(), { stdout: 'block 3, index 0' }, 'block 2 begins the new epoch');
    t.notMatch(emptied.log(), 'API of another orderer not usable');
  },
);
