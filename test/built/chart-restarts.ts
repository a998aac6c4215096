/** Evicts and upgrades the pods of the chart, by the manual. */
import type { Test } from 'tap';
import type { ClusterJson } from '../../api/formats/json-types.ts';
import { version } from '../../base/version.ts';
import {
  type Administrator,
  countDownMax,
  createKeys,
  createNetworkSecret,
  install,
  openNamespace,
  repository,
  untilRolledOut,
  upgrade,
} from './cluster.ts';
import type { Sandbox, Shell } from './sandbox.ts';

const ids = [1, 2, 3, 4];
const curl = 'curl --silent --oauth2-bearer $(cat $VERBATIM_HOME/client/token)';
const untilBudgetAllows =
  "kubectl wait --for 'jsonpath={.status.disruptionsAllowed}=1' pdb/verbatim --timeout 10m";
const imagesOf = ({ readPods }: Administrator) => readPods('spec.containers[0].image');

/** Submits through the Service while `action` runs, and expects that each transaction is certified. */
async function expectNoFailure(t: Test, shell: Shell, action: () => Promise<unknown>) {
  // The fragment makes curl repeat the request.
  const url = 'verbatim.ledger.svc.cluster.local:8001/v1/transactions?wait=certified#[1-5000]';
  await shell.run(`${curl} --rate 4/s --max-time 60 -H 'content-type: text/plain' -H 'connection: close' -d hello \\
    --write-out '%{stderr}%{http_code}\\n' '${url}' > answers.log 2> statuses.log & echo $! > load.pid`);
  await action();
  const statuses = await shell.run(`count=$(wc -l < statuses.log)
    until [ $(wc -l < statuses.log) -gt $count ]; do sleep 0.2; done
    kill $(cat load.pid); cat statuses.log`);
  const answers = statuses.trim().split('\n');
  t.strictSame(
    answers.filter((status) => status !== '200'),
    [],
    `all ${answers.length} transactions are certified`,
  );
}

/** Evicts the pod as soon as the disruption budget allows. Returns the connections that the others lack then. */
async function evict(shell: Shell, id: number): Promise<string[]> {
  const eviction = {
    apiVersion: 'policy/v1',
    kind: 'Eviction',
    metadata: { name: `verbatim-${id}` },
  };
  const others = ids.filter((other) => other !== id);
  // The DNS may have old addresses of the pods.
  const output = await shell.run(`echo '${JSON.stringify(eviction)}' > eviction.json
    until ${untilBudgetAllows} &&
      kubectl create --raw /api/v1/namespaces/ledger/pods/verbatim-${id}/eviction --filename eviction.json; do sleep 0.2; done >&2
    for address in $(kubectl get pods verbatim-{${others}} --output 'jsonpath={.items[*].status.podIP}'); do
      ${curl} $address:8001/v1/cluster | tr -d '\\n'; echo
    done`);
  const views: ClusterJson[] = output
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  return views.flatMap(({ self, members }) =>
    members.flatMap((peer) => (peer.connected || peer.id === id ? [] : `${self} to ${peer.id}`)),
  );
}

/**
 * Two pods that return within the time of the cache get the old address of each other. On a slow machine the cache expires
 * before that, so the first time, pod 2 also drops the packets of new addresses.
 */
async function evictInTurns(t: Test, shell: Shell): Promise<void> {
  const expectQuorumWithout = async (id: number) =>
    t.strictSame(await evict(shell, id), [], `the others are connected when pod ${id} goes`);
  await expectQuorumWithout(2);
  const addressesOf = (pods: string) =>
    `$(kubectl get pods ${pods} --output 'jsonpath={.items[*].status.podIP}{.status.podIP}' | tr ' ' ,)`;
  const network = await shell.run(`${untilBudgetAllows} >&2; address=${addressesOf('verbatim-2')}
    for each in /run/netns/cni-*; do if nsenter --net=$each ip address | grep -q " $address/"; then echo $each; fi; done`);
  const iptables = `nsenter --net=${network.trim()} iptables`;
  await shell.run(`${iptables} -A INPUT -s 10.244.0.1,${addressesOf('verbatim-{1,3,4}')} -j ACCEPT
    ${iptables} -A INPUT -s 10.244.0.0/22 -j DROP`);
  const uidOfThird = "kubectl get pod verbatim-3 --output 'jsonpath={.metadata.uid}'";
  const uid = await shell.run(uidOfThird);
  await expectQuorumWithout(3);
  const outcome = await shell.run(`
    while [ "$(${uidOfThird})" = ${uid} ]; do sleep 1; done
    until kubectl logs verbatim-3 | grep -E '"message":"ready"|connectSeconds'; do sleep 1; done
    ${iptables} -F INPUT`);
  t.match(outcome, /^[^\n]*not ready/, 'pod 3 is not ready without its connection to pod 2');
  for (const id of [1, 3, 2]) await expectQuorumWithout(id);
  await shell.run(untilBudgetAllows);
}

/** The kinds of the Prometheus Operator, which has no package, without their schemas. */
const operatorKinds = ['ServiceMonitor', 'PrometheusRule'].map((kind) => {
  const [group, plural] = ['monitoring.coreos.com', `${kind.toLowerCase()}s`];
  const openAPIV3Schema = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
  const versions = [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema } }];
  return JSON.stringify({
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope: 'Namespaced', names: { kind, plural }, versions },
  });
});

async function monitor(t: Test, { shell, paste }: Administrator): Promise<void> {
  await shell.run(
    'kubectl create --filename -; kubectl wait --for condition=Established customresourcedefinitions --all',
    operatorKinds.join('\n'),
  );
  await paste('Monitor');
  await paste('Clients and TLS');
  t.match(await shell.run('kubectl get servicemonitors,prometheusrules'), /monitor.*\n.*rule/s);
  const metrics = `token=$(kubectl get secret verbatim-metrics --output 'jsonpath={.data.token}' | base64 -d)
    until curl -sf --oauth2-bearer $token verbatim-1.verbatim-orderers.ledger.svc.cluster.local:8101/metrics; do sleep 1; done`;
  t.match(await shell.run(metrics), 'verbatim_envelopes_total', 'a new client needs no restart');
}

/**
 * Pod 1 gets its volume, and so a node, only after the manual has asked for its card. Until then `kubectl logs` prints
 * nothing, and succeeds.
 */
async function delayFirstPod(shell: Shell): Promise<void> {
  const spec = {
    storageClassName: 'late',
    accessModes: ['ReadWriteOnce'],
    resources: { requests: { storage: '100Gi' } },
  };
  const metadata = { name: 'data-verbatim-1' };
  await shell.run(
    `kubectl create --filename -
    (until [ -e orderer1.card ]; do sleep 1; done; sleep 2; kubectl create --filename /var/lib/cluster/late-volume.yaml) &`,
    JSON.stringify({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec }),
  );
}

export async function restartUnderLoad(t: Test, cluster: Sandbox): Promise<void> {
  const administrator = await openNamespace(cluster, 'ledger');
  const { shell, paste } = administrator;
  await delayFirstPod(shell);
  for (const position of [2, 3]) await paste('Install', position);
  t.match(await shell.run('kubectl logs verbatim-4 -c seed'), /Orderer 4 .*first folder/);
  const typed = `${curl} -H 'accept-language: en' --fail verbatim.ledger.svc:8001/v1/chain`;
  const resolved = `--connect-to ::verbatim.ledger.svc.cluster.local:`;
  t.match(
    await shell.attempt(`${typed} ${resolved}`),
    { code: 0 },
    'a browser may use the Service',
  );
  await monitor(t, administrator);
  const drain =
    'kubectl drain sandbox --dry-run=client --pod-selector app.kubernetes.io/name=verbatim';
  t.match(await shell.attempt(drain), { code: 1, stderr: '--delete-emptydir-data' });
  t.match(await shell.attempt(`${drain} --delete-emptydir-data`), { code: 0 });

  await expectNoFailure(t, shell, () => evictInTurns(t, shell));
  await expectNoFailure(t, shell, () => paste('Upgrade', 1));
  t.strictSame(await imagesOf(administrator), Array(4).fill(`${repository}:next`));
  await administrator.close();
}

/** Upgrades to an image with which pod 3 does not start. */
const stopRollout = `${upgrade} --set image.tag=faulty
  until kubectl get pod verbatim-3 --output 'jsonpath={.status.containerStatuses[0].lastState}' | grep terminated; do sleep 1; done`;

/** Pod 1 is not ready, until it is replaced. */
const failFirstPod = `kubectl set image pod/verbatim-1 orderer=localhost/idle
  kubectl wait --for condition=Ready=false pod/verbatim-1 --timeout 5m`;

export async function upgradeWithFailures(t: Test, cluster: Sandbox): Promise<void> {
  const administrator = await openNamespace(cluster, 'upgrades');
  const { shell, paste, readPods } = administrator;
  await shell.run(`${createKeys('upgrades', '1,2,3,4')}; ${createNetworkSecret}
    ${install},drainSeconds=0; ${untilRolledOut}`);

  await shell.run(stopRollout);
  t.equal(await countDownMax(shell, () => paste('Going back')), 1, 'going back keeps a quorum');
  t.strictSame(await imagesOf(administrator), Array(4).fill(`${repository}:${version}`));

  await shell.run(failFirstPod);
  const rejected = { code: 1, stderr: /not ready: verbatim-1\./ };
  t.match(await shell.attempt(`${upgrade} --set drainSeconds=6`), rejected);
  await shell.run('kubectl delete statefulset verbatim --cascade=orphan');
  t.match(
    await shell.attempt(`${upgrade} --set drainSeconds=6`),
    rejected,
    'without the StatefulSet',
  );
  // For a new StatefulSet, `rollout status` does not wait for adopted pods of an older template. So it gets their template.
  await shell.run(`${upgrade} --set updateStrategy=OnDelete
    kubectl wait --for 'jsonpath={.status.currentReplicas}=4' statefulset/verbatim`);
  t.equal(await countDownMax(shell, () => paste('Upgrade', 2)), 1, 'one is down at a time');
  const limits = await readPods('spec.containers[0].resources.limits.memory');
  t.strictSame(limits, Array(4).fill('4Gi'));

  const uids = await readPods('metadata.uid');
  await paste('Enlarge the volumes');
  await shell.run(untilRolledOut);
  t.strictSame(await readPods('metadata.uid'), uids, 'the orderers keep running');

  await shell.run(stopRollout);
  const rollback = `uid=$(kubectl get pod verbatim-4 --output 'jsonpath={.metadata.uid}'); helm rollback verbatim
    while kubectl get pods --output 'jsonpath={.items[*].metadata.uid}' | grep -q $uid; do sleep 1; done`;
  const downMax = await countDownMax(shell, () => shell.run(rollback));
  t.equal(downMax, 2, 'helm rollback stops a second orderer, as the manual warns');
  await administrator.close();
}
