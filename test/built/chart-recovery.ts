/** Loses volumes of the chart, and changes its fault model, by the manual. */
import type { Test } from 'tap';
import { readProjectFile } from '../support/programs.ts';
import {
  type Administrator,
  countDownMax,
  createKeys,
  createNetworkSecret,
  install,
  openNamespace,
  ordererPods,
  repository,
  untilRolledOut,
} from './cluster.ts';
import { type Sandbox, takeBlock } from './sandbox.ts';

const submit = 'until verbatim status; do sleep 1; done; echo hello | verbatim submit';

async function loseVolumes(t: Test, { shell, paste }: Administrator): Promise<void> {
  const heading = 'Back up, restore, replace';
  await paste(heading, 1);
  const card = await shell.run('cat orderer2.card');
  await paste(heading, 2);
  t.not(await shell.run('cat orderer2.card'), card, 'a new volume has a new key');
  await shell.run(submit);
  await paste(heading, 1);

  const records = '--selector app.kubernetes.io/component=verbatim-seed-record';
  const created = await shell.run(`kubectl delete configmaps ${records} >&2
    kubectl create --filename records.yaml`);
  t.equal(created.match(/-orderer\d created/g)?.length, 4, 'the records can be restored');
  await shell.run(`kubectl delete pvc --all --wait=false; kubectl delete pods --all
    for i in 1 2 3 4; do until kubectl logs verbatim-$i -c card | grep .; do sleep 1; done; done`);
  await paste(heading, 3);
  await shell.run(`for port in 800{1,2,3,4}; do until curl -sf localhost:$port/livez; do sleep 1; done; done
    verbatim network restart`);
  const [id] = (await shell.run('cat first.txt')).split(' ');
  await shell.run(`${submit}; verbatim get receipt ${id} | verbatim verify receipt`);
  t.pass('the chain continues after the loss of all volumes');
}

export async function recoverFromLosses(t: Test, cluster: Sandbox): Promise<void> {
  const administrator = await openNamespace(cluster, 'losses');
  const { shell, paste } = administrator;
  for (const position of [2, 3]) await paste('Install', position);
  await shell.run('echo hello | verbatim submit > first.txt');
  await loseVolumes(t, administrator);
  await administrator.close();
}

export async function addCountersAndGateways(t: Test, cluster: Sandbox): Promise<void> {
  const { shell, paste, close } = await openNamespace(cluster, 'counters');
  for (const position of [2, 3]) await paste('Install', position);
  await paste('Kubernetes', 1, 'coordination-deployment');
  const server = 'verbatim-gateway.counters.svc.cluster.local:2181';
  await shell.run(`verbatim coordination create /a b --server ${server}`);
  await shell.run(
    'helm upgrade verbatim deploy/helm/verbatim --reuse-values --set gateways.enabled=false',
  );
  const convert = () => paste('Other sizes and fault models');
  t.equal(await countDownMax(shell, convert), 1, 'one orderer is down at a time');
  t.match(await shell.run(submit), /hybrid.*index 0/s);
  await close();
}

/** As on OpenShift, the image has no names for these users. */
const users =
  'podSecurityContext.runAsUser=1000680000,podSecurityContext.runAsGroup=1000680000,podSecurityContext.fsGroup=1000680000,counter.runAsUser=1000680001';

export async function keepKeysInSecrets(t: Test, cluster: Sandbox): Promise<void> {
  const { shell, close } = await openNamespace(cluster, 'secrets');
  const domain = 'verbatim-orderers.secrets.svc.cluster.local';
  await shell.paste(`${createKeys('secrets', '1,2,3', '--fault-model hybrid')}
    for i in 1 2 3; do
      verbatim server counter show --home $VERBATIM_HOME/counter$i > counter$i.entry; cp $VERBATIM_HOME/counter$i/key.pem counter$i.pem
    done
    kubectl create secret generic verbatim-counters --from-file=counter{1,2,3}.{pem,entry}
    kubectl create secret generic verbatim-gateway --from-file=$VERBATIM_HOME/client/key.pem \\
      --from-literal=token=$(verbatim network clients add gateways --role reader)
    ${createNetworkSecret}
    key='-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'
    openssl req -x509 $key -subj /CN=authority -keyout ca.key -out ca.crt
    openssl req -x509 $key -subj /CN=orderer -CA ca.crt -CAkey ca.key -keyout tls.key -out tls.crt \\
      -addext basicConstraints=CA:FALSE -addext 'subjectAltName=DNS:*.${domain}'
    kubectl create secret generic verbatim-tls --from-file={tls.crt,tls.key,ca.crt}
    export VERBATIM_CA=~/ca.crt VERBATIM_API=$(echo verbatim-{1,2,3}.${domain}:8001 | tr ' ' ,)
    ${install},replicas=3,faultModel=hybrid,tls.secret=verbatim-tls,drainSeconds=0,gateways.enabled=true,gateways.replicas=1,${users}
    ${untilRolledOut}; ${untilRolledOut}-gateway`);
  t.match(await shell.run(submit), 'index 0');
  await shell.run(
    'verbatim coordination create /a b --server verbatim-gateway.secrets.svc.cluster.local:2181',
  );
  t.equal(await shell.run('kubectl exec verbatim-1 -- ls /run/verbatim'), 'key.pem\n');

  const [openShift] = /(?<=```yaml\n)podSecurityContext[^`]+/.exec(
    readProjectFile('docs/kubernetes.md'),
  )!;
  const admit = `helm template other deploy/helm/verbatim --set image.repository=${repository},faultModel=hybrid --values - |
    kubectl create --dry-run=server --warnings-as-errors --filename -`;
  t.match(await shell.attempt(admit, openShift), { code: 0 }, "OpenShift's values are restricted");

  // Orderer 2 stays down, and orderer 3 returns with empty volumes.
  await shell.run(`kubectl set image pod/verbatim-2 orderer=localhost/idle
    kubectl delete pvc {data,counter}-verbatim-3 --wait=false; kubectl delete pod verbatim-3
    until kubectl logs verbatim-1 | grep 'not ready.*3 may have lost votes'; do sleep 1; done`);
  t.match(await shell.run('kubectl logs verbatim-3 -c seed'), 'had a folder before');
  await shell.run(`kubectl delete pod verbatim-2
    until kubectl wait --for condition=Ready pod/verbatim-{1,2,3}; do sleep 1; done`);
  t.match(await shell.run('kubectl logs verbatim-2 -c seed'), 'keeps its folder');
  t.match(await shell.run(submit), 'index 0', 'it votes in a new epoch');
  await close();
}

/** One pod of three stays down. */
export async function startWithoutOnePod(t: Test, cluster: Sandbox): Promise<void> {
  const { shell, close } = await openNamespace(cluster, 'hybrid');
  // These are the changes that "Other sizes and fault models" names.
  const script = takeBlock('kubernetes', 'Install', 2)
    .replace('keys=volumes', '$&,replicas=3,faultModel=hybrid')
    .replace('network init', '$& --fault-model hybrid')
    .replaceAll(/[ ,]4\b/g, '');
  await shell.run(script);
  await shell.run(`kubectl scale statefulset/verbatim --replicas 2; kubectl wait --for delete pod/verbatim-3 --timeout 5m
    kubectl delete pod verbatim-2
    until kubectl wait --for condition=Ready pod/verbatim-2; do sleep 1; done`);
  t.equal(await shell.run(`kubectl get pods ${ordererPods} --no-headers | grep -c 2/2`), '2\n');
  await close();
}
