/**
 * Pastes the blocks of the manual for Kubernetes into a shell whose `helm` and `kubectl` use a real API server
 * with its controllers. The namespace enforces the Pod Security Standard `restricted`.
 */
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import type { Manifest } from '../deployment/chart.ts';
import { commandLine } from '../networks/command-line.ts';
import { readShellBlocks } from '../networks/manual-pages.ts';
import { readProjectFile, run, skipReason } from '../support/programs.ts';
import { root } from '../support/sources.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { until } from '../support/until.ts';
import { startControlPlane } from './control-plane.ts';
import { WorkerNode } from './worker-node.ts';

/** No orderer runs in the pods, so these functions leave out the commands that need one. */
const withoutOrderers = `
kubectl() { case $1 in exec | port-forward) ;; logs) cat "$2.$4.output" 2>/dev/null || true ;; *) command kubectl "$@" ;; esac; }
verbatim() {
  case "$*" in
    status | 'network settings '* | 'network replace '*) ;;
    'network writers add --new '*) verbatim keygen "$5" ;;
    *) "${process.execPath}" "${commandLine}" "$@" ;;
  esac
}`;

const upgrade = 'helm upgrade verbatim deploy/helm/verbatim --reuse-values';
const untilRolledOut = 'kubectl rollout status statefulset/verbatim';

async function startCluster(t: Test) {
  const folder = await makeTempFolder(t);
  const api = await startControlPlane(t, folder);
  const node = await WorkerNode.start(t, api, folder, 'ledger');
  symlinkSync(join(root, 'deploy'), join(folder, 'deploy'));
  const blocks = [
    ...readShellBlocks('docs/kubernetes.md'),
    ...readShellBlocks('docs/coordination-deployment.md').filter(
      ({ heading }) => heading === 'Kubernetes',
    ),
  ];
  const unused = new Set(blocks);
  const variables = `HOME=${folder} VERBATIM_HOME=${folder}/ledger KUBECONFIG=${api.kubeconfig}`;
  const attempt = (script: string) =>
    run([
      ...[...api.host.commandPrefix, 'bash', '-ec'],
      `export ${variables}; cd ${folder}; ${withoutOrderers}\n${script}`,
    ]);

  /** Throws if a command fails: the later steps would only fail, too. */
  async function shell(script: string): Promise<string> {
    const { code, stdout, stderr } = await attempt(script);
    if (code !== 0) throw new Error(`exit code ${code}:\n${script}\n${stdout}${stderr}`);
    return stdout;
  }

  async function paste(heading: string, position = 1): Promise<void> {
    const block = blocks.find((one) => one.heading === heading && one.position === position)!;
    unused.delete(block);
    await shell(block.script);
    t.pass(`block ${position} of "${heading}"`);
  }

  const pods = async (): Promise<Manifest[]> =>
    (await api.send('GET', '/api/v1/namespaces/ledger/pods')).items;
  return { folder, api, node, unused, attempt, shell, paste, pods };
}

type Cluster = Awaited<ReturnType<typeof startCluster>>;

const imageOf = (pod: Manifest): string => pod.spec.containers[0].image;
const tagsOf = async ({ pods }: Cluster): Promise<string[]> =>
  (await pods()).map((pod) => imageOf(pod).split(':')[1]!);

/** Removes the release with all its data, and the network of the administrator. */
async function beginAgain({ shell, paste }: Cluster): Promise<void> {
  await shell('kubectl delete namespace ledger --ignore-not-found; rm -rf $VERBATIM_HOME *.output');
  await paste('Install', 1);
  await shell('kubectl label namespace ledger pod-security.kubernetes.io/enforce=restricted');
}

/** Upgrades to an image with which pod 3 does not become ready. */
async function stopRollout({ node, shell, pods }: Cluster): Promise<void> {
  node.isFailing = (pod) => pod.metadata.name === 'verbatim-3' && imageOf(pod).endsWith(':faulty');
  await shell(`${upgrade} --set image.tag=faulty`);
  await until(async () => (await pods()).some(node.isFailing));
}

async function goBack(t: Test, cluster: Cluster): Promise<void> {
  const { node, shell, paste } = cluster;
  await stopRollout(cluster);
  node.readyOrderersMin = 4;
  await paste('Going back');
  t.equal(node.readyOrderersMin, 3, 'the steps of the manual keep a quorum');
  t.strictSame(await tagsOf(cluster), Array(4).fill('0.6.0'));

  await stopRollout(cluster);
  await shell('helm rollback verbatim');
  await until(() => node.readyOrderersMin === 2);
  t.pass('helm rollback stops a second orderer, as the manual warns');
  await shell(`kubectl delete pod verbatim-3 --ignore-not-found; ${untilRolledOut}`);
}

/** Makes pod 1 not ready, until the StatefulSet replaces it. */
async function failFirstPod({ node, shell, pods }: Cluster): Promise<void> {
  const [first] = await pods();
  node.isFailing = (pod) => pod.metadata.uid === first.metadata.uid;
  await shell('kubectl wait --for condition=Ready=false pod/verbatim-1');
}

async function upgradeOrderers(t: Test, cluster: Cluster): Promise<void> {
  const { node, attempt, shell, paste, pods } = cluster;
  node.readyOrderersMin = 4;
  await paste('Upgrade', 1);
  t.strictSame(await tagsOf(cluster), Array(4).fill('next'));
  await failFirstPod(cluster);
  const rejected = { code: 1, stderr: /not ready: verbatim-1\./ };
  t.match(await attempt(`${upgrade} --set drainSeconds=6`), rejected);
  await shell('kubectl delete statefulset verbatim --cascade=orphan');
  t.match(
    await attempt(`${upgrade} --set drainSeconds=6`),
    rejected,
    'also without the StatefulSet',
  );
  // For a new StatefulSet, `rollout status` does not wait for adopted pods of an older template. So it gets their template.
  await shell(`${upgrade} --set updateStrategy=OnDelete
    kubectl wait --for 'jsonpath={.status.currentReplicas}=4' statefulset/verbatim`);
  await paste('Upgrade', 2);
  const limits = (await pods()).map(({ spec }) => spec.containers[0].resources.limits.memory);
  t.strictSame(limits, Array(4).fill('4Gi'));
  t.equal(node.readyOrderersMin, 3, 'one orderer was down at a time');
}

async function enlargeVolumes(t: Test, { shell, paste, pods }: Cluster): Promise<void> {
  const uids = async () => (await pods()).map(({ metadata }) => metadata.uid);
  const before = await uids();
  await paste('Enlarge the volumes');
  await shell(untilRolledOut);
  t.strictSame(await uids(), before, 'the orderers keep running');
}

async function loseVolumes(t: Test, { node, shell, paste }: Cluster): Promise<void> {
  const heading = 'Back up, restore, replace';
  await paste(heading, 1);
  const card = await shell('cat orderer2.card; rm verbatim-2.card.output');
  node.outputs.delete('verbatim-2');
  await paste(heading, 2);
  await until(() => node.outputs.has('verbatim-2'));
  t.not(await shell('cat orderer2.card'), card, 'a new volume has a new key');
  const records = '--selector app.kubernetes.io/component=verbatim-seed-record';
  const restored = await shell(`kubectl delete configmaps ${records} > /dev/null
    kubectl create --filename records.yaml`);
  t.equal(restored.match(/-orderer\d created/g)?.length, 4, 'the records can be restored');
  await paste(heading, 3);
  await shell(untilRolledOut);
}

/** Only the kinds of the Prometheus Operator exist, without its schemas. */
async function monitor(t: Test, { api, shell, paste }: Cluster): Promise<void> {
  const group = 'monitoring.coreos.com';
  const schema = {
    openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
  };
  for (const kind of ['ServiceMonitor', 'PrometheusRule']) {
    const plural = `${kind.toLowerCase()}s`;
    const versions = [{ name: 'v1', served: true, storage: true, schema }];
    await api.send('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
      metadata: { name: `${plural}.${group}` },
      spec: { group, scope: 'Namespaced', names: { kind, plural }, versions },
    });
  }
  await shell('kubectl wait --for condition=Established customresourcedefinitions --all');
  await paste('Monitor');
  await paste('Clients and TLS');
  t.match(await shell('kubectl get servicemonitors,prometheusrules'), /monitor.*\n.*rule/s);
}

async function addCounters(t: Test, { node, paste }: Cluster): Promise<void> {
  node.readyOrderersMin = 4;
  await paste('Other sizes and fault models', 2);
  for (const id of [1, 2, 3, 4]) t.match(node.outputs.get(`verbatim-${id}`), /counter/i);
  t.equal(node.readyOrderersMin, 3, 'one orderer was down at a time');
}

async function leaveUsersToCluster(t: Test, cluster: Cluster): Promise<void> {
  const { folder, shell, pods } = cluster;
  const [values] = /(?<=```yaml\n)podSecurityContext[^`]+/.exec(
    readProjectFile('docs/kubernetes.md'),
  )!;
  writeFileSync(join(folder, 'users.yaml'), values);
  const digest = `sha256:${'ab'.repeat(32)}`;
  await shell(`helm get values verbatim --output yaml > values.yaml
    helm uninstall verbatim
    kubectl delete pods,pvc --all --ignore-not-found
    helm install verbatim deploy/helm/verbatim --values values.yaml --values users.yaml --set image.digest=${digest}
    ${untilRolledOut}`);
  const [pod] = await pods();
  t.equal(pod.spec.securityContext.runAsUser, undefined);
  t.match(imageOf(pod), `@${digest}`);
}

t.test(
  'manual: the steps for Kubernetes work with a real API server',
  {
    skip: skipReason(
      ...['helm', 'kubectl', 'etcd', 'kube-apiserver', 'kube-controller-manager', 'containers'],
    ),
  },
  async (t) => {
    const cluster = await startCluster(t);
    const { node, shell, paste } = cluster;
    await beginAgain(cluster);
    for (const position of [2, 3]) await paste('Install', position);
    t.match(node.outputs.get('verbatim-4'), /Orderer 4 .*first folder/);
    await goBack(t, cluster);
    await upgradeOrderers(t, cluster);
    await enlargeVolumes(t, cluster);
    await loseVolumes(t, cluster);
    await monitor(t, cluster);
    await paste('Kubernetes');
    await addCounters(t, cluster);

    await beginAgain(cluster);
    await paste('Other sizes and fault models', 1);
    await shell(untilRolledOut);
    await leaveUsersToCluster(t, cluster);

    await beginAgain(cluster);
    await paste('Orderers for Fabric');
    await shell(untilRolledOut);

    await beginAgain(cluster);
    await shell('touch member.pub p');
    await paste('One member');
    await shell(untilRolledOut);
    t.strictSame([...cluster.unused], [], 'every block was run');
  },
);
