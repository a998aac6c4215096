/** The chart's check before an upgrade, against a server that stands in for the Kubernetes API. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import t from 'tap';
import { run, skipReason } from '../support/programs.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { template } from './chart.ts';

type PodState = 'ready' | 'notReady' | 'terminating' | 'missing';

const kindsByApi = {
  v1: ['Pod', 'Service', 'ConfigMap', 'ServiceAccount'],
  'apps/v1': ['StatefulSet'],
  'policy/v1': ['PodDisruptionBudget'],
  'networking.k8s.io/v1': ['NetworkPolicy'],
  'rbac.authorization.k8s.io/v1': ['Role', 'RoleBinding'],
};

/** The responses by which Helm discovers the API, by path. */
const discovery = {
  '/version': { major: '1', minor: '34', gitVersion: 'v1.34.0' },
  '/api': { versions: ['v1'] },
  '/apis': {
    groups: Object.keys(kindsByApi)
      .slice(1)
      .map((groupVersion) => ({
        name: groupVersion.split('/')[0],
        versions: [{ groupVersion, version: 'v1' }],
      })),
  },
  ...Object.fromEntries(
    Object.entries(kindsByApi).map(([groupVersion, kinds]) => {
      const resources = kinds.map((kind) => ({
        name: `${kind.toLowerCase()}s`,
        kind,
        namespaced: true,
      }));
      return [
        groupVersion === 'v1' ? '/api/v1' : `/apis/${groupVersion}`,
        { groupVersion, resources },
      ];
    }),
  ),
};

/** The responses by path for a StatefulSet with these pods. */
function responsesFor(states: readonly PodState[]): Record<string, object> {
  const pods = states.flatMap((state, index) => {
    const name = `verbatim-${index + 1}`;
    const deletion = state === 'terminating' && { deletionTimestamp: '2000-01-01T00:00:00Z' };
    const conditions = [{ type: 'Ready', status: state === 'notReady' ? 'False' : 'True' }];
    const pod = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name, ...deletion },
      status: { conditions },
    };
    return state === 'missing' ? [] : [[`/api/v1/namespaces/ledger/pods/${name}`, pod]];
  });
  const readyReplicas = states.filter((state) => /^(ready|terminating)$/.test(state)).length;
  return {
    ...discovery,
    '/apis/apps/v1/namespaces/ledger/statefulsets/verbatim': {
      apiVersion: 'apps/v1',
      kind: 'StatefulSet',
      spec: { replicas: states.length },
      status: readyReplicas === 0 ? {} : { readyReplicas },
    },
    ...Object.fromEntries(pods),
  };
}

t.test(
  'chart: an upgrade that could cost the quorum is rejected',
  { skip: skipReason('helm') },
  async (t) => {
    let responses: Record<string, object> = {};
    const server = createServer((request, response) => {
      const body = responses[request.url!.split('?')[0]!];
      response.writeHead(body ? 200 : 404, { 'content-type': 'application/json' });
      response.end(JSON.stringify(body ?? {}));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.teardown(() => server.close());
    const folder = await makeTempFolder(t);
    const upgrade = (states: readonly PodState[], ...values: string[]) => {
      responses = responsesFor(states);
      return run([
        // Without the user's own clusters and credentials.
        ...['env', `HOME=${folder}`, `KUBECONFIG=${join(folder, 'none')}`],
        ...template(values),
        ...['--is-upgrade', '--dry-run=server', '--disable-openapi-validation'],
        `--kube-apiserver=http://127.0.0.1:${(server.address() as AddressInfo).port}`,
      ]);
    };

    const oneDown = ['notReady', 'ready', 'ready', 'ready'] as const;
    t.match(await upgrade(oneDown), {
      code: 1,
      stderr: /not ready: verbatim-1\. .*stop verbatim-4/,
    });
    t.match(await upgrade(['ready', 'missing', 'terminating', 'ready']), {
      code: 1,
      stderr: /not ready: verbatim-2, verbatim-3\./,
    });
    t.match(await upgrade(['terminating', 'ready', 'ready', 'ready']), {
      stderr: /ready: verbatim-1/,
    });
    t.match(await upgrade(oneDown, 'updateStrategy=OnDelete'), {
      code: 0,
      stdout: 'type: OnDelete',
    });
    t.match(await upgrade(['ready', 'ready', 'ready', 'ready']), { code: 0 });
    t.match(await upgrade(['ready', 'ready', 'ready', 'notReady']), { code: 0 }, 'it goes first');
    t.match(await upgrade(Array(4).fill('notReady')), { code: 0 }, 'there is no quorum to lose');
  },
);
