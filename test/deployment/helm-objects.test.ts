/** The objects that the Helm chart renders. */
import t from 'tap';
import { parse } from 'yaml';
import { faultModelNames, faultModelOf } from '../../ledger/fault-model.ts';
import { loadConfig } from '../../orderer/settings/config.ts';
import { run, skipReason } from '../support/programs.ts';
import { chart, flags, imageCommand, type Manifest, render, template } from './chart.ts';

const rdma = ['rdma.enabled=true', 'rdma.addresses={10.9.0.1,10.9.0.2,10.9.0.3,fd00:9::4}'];

t.test('chart: the objects allow a cold start', { skip: skipReason('helm') }, async (t) => {
  t.match(await run(['helm', 'lint', '--strict', chart, ...flags([])]), { code: 0 });
  const find = await render();
  const { spec } = find('StatefulSet', 'verbatim');
  t.equal(spec.podManagementPolicy, 'Parallel');
  t.match(find('Service', spec.serviceName).spec, { publishNotReadyAddresses: true });
  const [orderer] = spec.template.spec.containers;
  t.strictSame(orderer.args, imageCommand);
  const live = { httpGet: { path: '/livez' } };
  t.match(orderer, { startupProbe: live, livenessProbe: live });
  const { podAntiAffinity } = spec.template.spec.affinity;
  t.match(podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution, [
    { topologyKey: 'kubernetes.io/hostname', labelSelector: spec.selector },
  ]);
});

t.test(
  'chart: the disruption budget is f, and at least 1',
  { skip: skipReason('helm') },
  async (t) => {
    const sizes = { byzantine: [1, 4, 6, 7, 16], hybrid: [1, 3, 5], crash: [3, 4, 5] };
    for (const model of faultModelNames) {
      for (const replicas of sizes[model]) {
        const find = await render(
          `replicas=${replicas}`,
          `faultModel=${model === 'byzantine' ? '' : model}`,
        );
        t.equal(
          find('PodDisruptionBudget').spec.maxUnavailable,
          Math.max(1, faultModelOf(model, replicas).f),
        );
        const { containers } = find('StatefulSet', 'verbatim').spec.template.spec;
        t.equal(containers.length, model === 'hybrid' ? 2 : 1);
      }
    }
  },
);

t.test('chart: a new pod waits for its connections', { skip: skipReason('helm') }, async (t) => {
  const cases = {
    'replicas=4': { name: 'VERBATIM_CONNECT_SECONDS', value: '60' },
    'connectSeconds=null': { name: 'VERBATIM_CONNECT_SECONDS', value: '60' },
    'connectSeconds=0,fabric.enabled=true': { name: 'ORDERER_VERBATIM_CONNECTSECONDS', value: '0' },
  };
  for (const [values, variable] of Object.entries(cases)) {
    const [orderer] = (await render(values))('StatefulSet').spec.template.spec.containers;
    t.strictSame(orderer.env.at(-1), variable, values);
  }
});

t.test(
  'chart: browsers may use the names of the Service',
  { skip: skipReason('helm') },
  async (t) => {
    const names = ['', '.ledger.svc', '.ledger.svc.cluster.local'].map((end) => `verbatim${end}`);
    const settingsOf = async (values: string) =>
      parse(Object.values<string>((await render(values))('ConfigMap').data)[0]!);
    const { api } = await settingsOf('settings.api.hosts={ledger.example.com}');
    t.strictSame(api.hosts, [...names, 'ledger.example.com']);
    const { Verbatim } = await settingsOf('fabric.enabled=true,settings.Verbatim.Hosts=a\\,b');
    t.strictSame(Verbatim.Hosts, [...names, 'a', 'b']);
  },
);

t.test('chart: a counter has its own user and volume', { skip: skipReason('helm') }, async (t) => {
  const find = await render(
    'fabric.enabled=true,counter.enabled=true,persistence.storageClass=fast',
  );
  const { template, volumeClaimTemplates } = find('StatefulSet', 'verbatim').spec;
  const { containers, initContainers, securityContext } = template.spec;
  const mounting = (volume: string): string[] =>
    [...initContainers, ...containers]
      .filter(({ volumeMounts }) => volumeMounts.some(({ name }: Manifest) => name === volume))
      .map(({ name }) => name);
  t.strictSame(mounting('counter'), ['seed-counter', 'counter']);
  t.strictSame(mounting('counter-keys'), ['seed-counter']);
  t.strictSame(mounting('counter-socket'), ['orderer', 'counter']);
  t.not(
    containers[1].securityContext.runAsUser ?? securityContext.runAsUser,
    securityContext.runAsUser,
  );
  t.match(volumeClaimTemplates[1], {
    metadata: { name: 'counter' },
    spec: { storageClassName: 'fast' },
  });
  const { Socket } = parse(find('ConfigMap').data['orderer.yaml']).Verbatim.Counter;
  t.ok(containers[1].args.includes(`--socket=${Socket}`));
  t.ok(find('RoleBinding'), 'it may create its record');
  t.ok(await render('counter=null,faultModel=null'), 'older values have neither');
});

t.test('chart: keys in volumes need no Secret of keys', { skip: skipReason('helm') }, async (t) => {
  const find = await render('keys=volumes,faultModel=hybrid');
  const { volumes, initContainers } = find('StatefulSet', 'verbatim').spec.template.spec;
  const secrets = volumes.flatMap(({ secret }: Manifest) => secret ?? []);
  t.strictSame(secrets, [{ secretName: 'verbatim-network', optional: true, defaultMode: 288 }]);
  t.strictSame(
    initContainers.map(({ name }: Manifest) => name),
    ['seed-counter', 'card', 'wait', 'seed'],
  );
  const older = (await render('keys=null,member=null'))('StatefulSet', 'verbatim');
  t.match(JSON.stringify(older), 'verbatim-keys', 'older values keep their Secret');
});

t.test('chart: the users and the digest can be set', { skip: skipReason('helm') }, async (t) => {
  const podsOf = async (...values: string[]): Promise<Manifest[]> => {
    const find = await render('counter.enabled=true,gateways.enabled=true', ...values);
    return ['verbatim', 'verbatim-gateway'].map(
      (name) => find('StatefulSet', name).spec.template.spec,
    );
  };
  const fixed = {
    runAsNonRoot: true,
    fsGroupChangePolicy: 'OnRootMismatch',
    seccompProfile: { type: 'RuntimeDefault' },
  };
  const digest = `sha256:${'ab'.repeat(32)}`;
  const pods = await podsOf(
    `image.digest=${digest},counter.runAsUser=1000680001`,
    ...['runAsUser', 'runAsGroup', 'fsGroup'].map((key) => `podSecurityContext.${key}=auto`),
  );
  for (const { securityContext, initContainers = [], containers } of pods) {
    t.strictSame(securityContext, fixed);
    for (const container of [...initContainers, ...containers]) {
      t.equal(container.image, `registry.example.com/verbatim:0.7.0@${digest}`);
      const user = container.name.endsWith('counter') ? 1000680001 : undefined;
      t.equal(container.securityContext.runAsUser, user);
    }
  }
  const [older] = await podsOf('podSecurityContext=null,counter.runAsUser=null,image.digest=null');
  const numbers = { runAsUser: 10001, runAsGroup: 10001, fsGroup: 10001 };
  t.strictSame(older.securityContext, { ...fixed, ...numbers }, 'older values lack these');
  t.equal(older.containers[1].securityContext.runAsUser, 10002);
});

t.test('chart: RDMA, client certificates, monitoring', { skip: skipReason('helm') }, async (t) => {
  const find = await render(
    ...rdma,
    'tls.secret=tls,tls.clientCaSecret=clients,settings.api.signForClients=false',
    'monitoring.serviceMonitor.enabled=true,monitoring.serviceMonitor.tokenSecret=metrics',
    'monitoring.prometheusRule.enabled=true',
  );
  t.match(find('StatefulSet', 'verbatim').spec.template.spec.containers[0], {
    command: ['with-ipc-lock'],
    resources: { limits: { 'rdma/hca_shared_devices_a': 1, memory: '2Gi' } },
    securityContext: { capabilities: { add: ['IPC_LOCK'] } },
  });
  const file = find('ConfigMap').data['orderer.json'];
  t.match(loadConfig({ home: '/', file, environment: { VERBATIM_ID: '2' }, flags: {} }), {
    api: { signForClients: false, access: 'clients' },
    transport: {
      provider: 'verbs',
      addresses: { 2: '10.9.0.2:7002', 4: '[fd00:9::4]:7002' },
      fallback: { 2: /:7001$/ },
    },
    tls: { clientCaFile: '/etc/verbatim/client-ca/ca.crt' },
  });
  t.match(find('ServiceMonitor').spec.endpoints, [{ scheme: 'https', authorization: Object }]);
  t.match(find('PrometheusRule').spec.groups[0].rules[0], { alert: 'VerbatimNoOrderer' });
});

t.test('chart: invalid values are rejected', { skip: skipReason('helm') }, async (t) => {
  const cases = {
    'replicas=3': /replicas tolerate no fault/,
    'replicas=0': /replicas/,
    'replicas=65': /replicas.*64/,
    'faultModel=raft': /faultModel/,
    'faultModel=hybrid,counter=null': /--reset-then-reuse-values/,
    'member=true': /set replicas to 1/,
    'member=true,replicas=1,tls.secret=tls': /member excludes/,
    'keys=volumes,fabric.enabled=true': /needs keys: secrets/,
    'replica=4': /replica/,
    'access=owner': /access/,
    'image.repository=': /image.repository is missing/,
    'image.digest=latest': /digest/,
    'podSecurityContext.runAsUser=0': /runAsUser/,
    'counter.enabled=true,podSecurityContext.runAsUser=10002': /counter.runAsUser must differ/,
    'rdma.enabled=true': /one address/,
    'tls.clientCaSecret=clients': /needs tls.secret/,
    'monitoring.serviceMonitor.enabled=true': /tokenSecret is missing/,
    'gateways.enabled=true,gateways.clientCaSecret=clients': /needs gateways.tlsSecret/,
    'gateways.enabled=true,gateways.replicas=null': /--reset-then-reuse-values/,
    'settings.copiedFolder=vote': /cannot be set/,
    'settings.connectSeconds=1': /cannot be set/,
    'fabric.enabled=true,settings.Verbatim.CopiedFolder=vote': /cannot be set/,
    'fabric.enabled=true,gateways.enabled=true': /exclude each other/,
  };
  for (const [value, stderr] of Object.entries(cases))
    t.match(await run(template([value])), { code: 1, stderr }, value);
});

t.test('chart: gateways are apart from the orderers', { skip: skipReason('helm') }, async (t) => {
  const name = 'verbatim-gateway';
  t.equal((await render())('StatefulSet', name), undefined, 'there are none by default');
  t.equal((await render('gateways=null'))('StatefulSet', name), undefined, 'nor with older values');
  const find = await render(
    'gateways.enabled=true,gateways.saslSecret=users,gateways.tlsSecret=tls',
    'gateways.clientCaSecret=clients,tls.secret=orderers-tls,networkPolicy.apiFrom[0].ipBlock.cidr=10.0.0.0/8',
    'monitoring.serviceMonitor.enabled=true,monitoring.serviceMonitor.tokenSecret=metrics',
  );
  const { serviceName, selector, template: pod } = find('StatefulSet', name).spec;
  t.notHasStrict(pod.metadata.labels, find('Service', 'verbatim').spec.selector);
  t.strictSame(find('Service', name).spec.selector, selector.matchLabels);
  t.match(find('PodDisruptionBudget', name).spec, { maxUnavailable: 1, selector });
  t.match(find('NetworkPolicy', name).spec, {
    podSelector: selector,
    ingress: [{ ports: [{ port: 2181 }], from: [{ podSelector: {} }] }],
  });
  const toOrderers = { ports: [{ port: 8001 }], from: [{ podSelector: selector }] };
  t.strictSame(find('NetworkPolicy', 'verbatim').spec.ingress[1], toOrderers);
  const monitor = find('ServiceMonitor', name).spec;
  t.match(find('Service', serviceName).metadata.labels, monitor.selector.matchLabels);
  t.match(monitor.endpoints[0].relabelings, [{ replacement: /^verbatim-gateways\// }]);

  const [{ args, env, volumeMounts }] = pod.spec.containers;
  const files = pod.spec.volumes.flatMap(({ name, secret }: Manifest) => {
    const { mountPath } = volumeMounts.find((mount: Manifest) => mount.name === name);
    return (secret?.items ?? []).map(({ path }: Manifest) => `${mountPath}/${path}`);
  });
  const named = JSON.stringify([args, env]).match(/\/etc\/[^ "]+/g)!;
  t.strictSame(files.sort(), named.sort(), 'it mounts the files that it reads, and no others');
  t.equal(files.length, 7);
});
