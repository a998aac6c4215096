/** The cluster of `cluster.sh` in a sandbox, and the machines of its administrators. */
import { join } from 'node:path';
import type { Test } from 'tap';
import { version } from '../../base/version.ts';
import { outputOf } from '../support/programs.ts';
import { root } from '../support/sources.ts';
import { type Sandbox, Shell, startSandbox, takeBlock } from './sandbox.ts';

/** The manual's name of the image. */
export const repository = 'registry.example.com/verbatim';
const kubeconfig = '/var/lib/cluster/kubeconfig';

/** With the tag `faulty`, orderer 3 exits at its start. */
const faultyImage = `FROM verbatim:${version}
ENTRYPOINT ["tini", "--", "sh", "-c", "case $VERBATIM_ID$* in 3*orderer/main.js) exit 1;; esac; exec \\"$@\\"", "sh"]`;

/** Takes the images from Docker's engine. */
export async function startCluster(t: Test, docker: Sandbox): Promise<Sandbox> {
  const cluster = await startSandbox(t, join(root, 'test/built/cluster.sh'));
  await new Shell(docker, 'root').run(
    `docker build --tag ${repository}:faulty -
    for tag in ${version} next; do docker tag verbatim:${version} ${repository}:$tag; done`,
    faultyImage,
  );
  const shell = new Shell(cluster, 'root', 'tail -n 10 /var/log/*.log');
  await shell.run(`export KUBECONFIG=${kubeconfig}
    until kubectl wait --for condition=Ready node/sandbox; do sleep 1; done
    # All pods share one small node.
    sed -i 's/mode: required/mode: preferred/; s/requests: {.*}/requests: {cpu: 10m, memory: 16Mi}/' '${root}/deploy/helm/verbatim/values.yaml'`);
  const save = [...docker.commandPrefix, 'docker', 'save', repository, 'localhost/idle'];
  const load = [...cluster.commandPrefix, 'ctr', '--namespace=k8s.io', 'images', 'import', '-'];
  const pipe = `"\${@:1:${save.length}}" | "\${@:${save.length + 1}}"`;
  await outputOf(['bash', '-c', pipe, 'bash', ...save, ...load]);
  return cluster;
}

const diagnosis = `kubectl get pods,pvc --output wide; kubectl get events --field-selector type=Warning | tail
  for pod in $(kubectl get pods --output name); do echo $pod:; kubectl logs $pod --all-containers --tail 8; done`;

let machineCount = 0;

/**
 * An administrator, with a machine for the forwarded ports, and a namespace that enforces the Pod Security Standard
 * `restricted`. Several work at the same time, so each reads the manual with its own name for the namespace `ledger`.
 */
export async function openNamespace(cluster: Sandbox, namespace: string) {
  const number = ++machineCount;
  await new Shell(cluster, 'root').run(`ip netns add ${namespace}
    ip link add port${number} up master machines type veth peer name eth0 netns ${namespace}
    printf '%s\\n' 'link set lo up' 'link set eth0 up' 'address add 10.200.0.${number + 1}/24 dev eth0' \\
      'route add 10.96.0.0/16 via 10.200.0.1' 'route add 10.244.0.0/22 via 10.200.0.1' | ip -n ${namespace} -batch -`);
  const commandPrefix = [...cluster.commandPrefix, 'nsenter', `--net=/run/netns/${namespace}`];
  const shell = new Shell({ commandPrefix }, namespace, diagnosis);
  const paste = (heading: string, position = 1, page = 'kubernetes'): Promise<string> =>
    shell.paste(takeBlock(page, heading, position).replaceAll(/\bledger\b/g, namespace));
  await shell.run(`ln -s '${root}/deploy' .; install -D ${kubeconfig} .kube/config`);
  await paste('Install', 1);
  await shell.run(
    `kubectl label namespace ${namespace} pod-security.kubernetes.io/enforce=restricted`,
  );
  return {
    shell,
    paste,
    /** One word for each pod of an orderer. `path`: as in JSONPath. */
    async readPods(path: string): Promise<string[]> {
      const output = `--output 'jsonpath={.items[*].${path}}'`;
      return (await shell.run(`kubectl get pods ${ordererPods} ${output}`)).split(' ');
    },
    /** Ends the pods and the administrator's jobs, so that they take no CPU time from the others. */
    close: () =>
      new Shell(cluster, 'root').run(`ip netns pids ${namespace} | xargs -r kill -KILL || true
        kubectl --kubeconfig ${kubeconfig} delete namespace ${namespace} --wait=false`),
  };
}

export type Administrator = Awaited<ReturnType<typeof openNamespace>>;

export const ordererPods = '--selector app.kubernetes.io/name=verbatim';
export const install = `helm install verbatim deploy/helm/verbatim --set image.repository=${repository}`;
export const upgrade = 'helm upgrade verbatim deploy/helm/verbatim --reuse-values';
export const untilRolledOut = 'kubectl rollout status statefulset/verbatim';
export const createNetworkSecret =
  'kubectl create secret generic verbatim-network --from-file=$VERBATIM_HOME/{genesis.block,clients.json,orderers.token}';

/** As in "Keys in Secrets" of the manual. */
export const createKeys = (namespace: string, ids: string, options = ''): string =>
  `verbatim network init ${options} --hosts verbatim-{${ids}}.verbatim-orderers.${namespace}.svc.cluster.local
  kubectl create secret generic verbatim-keys $(for i in {${ids}}; do echo --from-file=orderer$i.pem=$VERBATIM_HOME/orderer$i/key.pem; done)`;

/**
 * Runs `action`, and returns the most orderers that were down at once. A pod is down from its deletion until its successor
 * is ready. A probe that fails later, because the machine is busy, does not count.
 */
export async function countDownMax(shell: Shell, action: () => Promise<unknown>): Promise<number> {
  const line = `{.metadata.name},{.metadata.deletionTimestamp},{.status.conditions[?(@.type=="Ready")].status}{"\\n"}`;
  await shell.run(`: > pods.log
    kubectl get pods ${ordererPods} --watch --output 'jsonpath=${line}' >> pods.log & echo $! > watch.pid
    until grep -q verbatim-4 pods.log; do sleep 0.2; done`);
  await action();
  const isUp = new Map<string, boolean>();
  let downMax = 0;
  for (const event of (await shell.run('kill $(cat watch.pid); cat pods.log')).trim().split('\n')) {
    const [name = '', deletion, ready] = event.split(',');
    isUp.set(name, !deletion && (ready === 'True' || isUp.get(name) === true));
    downMax = Math.max(downMax, [...isUp.values()].filter((each) => !each).length);
  }
  return downMax;
}
