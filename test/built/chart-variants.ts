/** The other uses of the chart: for Fabric, for the members of a consortium, and with RDMA. */
import type { Test } from 'tap';
import { version } from '../../base/version.ts';
import { render } from '../deployment/chart.ts';
import { openNamespace, repository, untilRolledOut } from './cluster.ts';
import { type Sandbox, takeBlock } from './sandbox.ts';

export async function orderForFabric(t: Test, cluster: Sandbox): Promise<void> {
  const { shell, paste, close } = await openNamespace(cluster, 'fabric');
  const [token] = /^\S{20,}$/m.exec(await paste('Orderers for Fabric'))!;
  const host = 'verbatim-2.verbatim-orderers.fabric.svc.cluster.local';
  const writer = 'organizations/peerOrganizations/org1.example.com/users/User1@org1.example.com';
  const submitted = await shell.run(`${untilRolledOut}
    until verbatim fabric network; do sleep 1; done
    export VERBATIM_API=${host}:8001/channels/mychannel VERBATIM_TOKEN=${token}
    echo hello | verbatim submit --msp Org1MSP --msp-folder $VERBATIM_HOME/${writer}/msp`);
  t.match(submitted, 'block 1, index 0');
  const scrape = `curl -sf ${host}:8101/metrics`;
  t.match(await shell.attempt(scrape), { code: 22 }, 'the metrics need a token');
  t.match(
    await shell.run(`${scrape} --oauth2-bearer ${token}`),
    /^verbatim_.*channel="mychannel"/m,
  );

  await shell.run(`kubectl exec verbatim-2 -- verbatim server backup - > chain.backup
    kubectl scale statefulset/verbatim --replicas 3; kubectl wait --for delete pod/verbatim-4 --timeout 5m
    sed 's|IMAGE|${repository}:${version}|; s|CLAIM|data-verbatim-4|' deploy/helm/restore-pod.yaml | kubectl create --filename -
    kubectl wait --for condition=Ready pod/verbatim-restore --timeout 5m`);
  const restore =
    'kubectl exec -i verbatim-restore -- verbatim server restore --home /var/lib/verbatim/ledger - < chain.backup';
  t.match(await shell.attempt(restore), { code: 0 });
  await close();
}

/** The DNS of the cluster leads `a.example` to the Service in the namespace `member-a`, and so on. */
export async function foundConsortium(t: Test, cluster: Sandbox): Promise<void> {
  const [install, makeCard, join] = takeBlock('kubernetes', 'One member').trim().split('\n');
  const members = await Promise.all(
    [...'abcd'].map(async (name) => {
      const member = await openNamespace(cluster, `member-${name}`);
      const own = name === 'a' ? makeCard : makeCard!.replace(/a(?=lpha --|\.example)/g, name);
      await member.shell.run(`verbatim keygen member.pem > member.pub\n${install}\n${own}`);
      return member;
    }),
  );
  const { shell, readPods } = members[0]!;
  t.strictSame(await readPods('status.containerStatuses[0].ready'), ['false'], 'an idle pod');
  await shell.run(`verbatim consortium propose network ../member-*/alpha.card > p
    for key in ../member-*/member.pem; do verbatim consortium approve p --yes --key $key; done
    for name in b c d; do cp p ../member-$name; done`);
  await Promise.all(members.map((each) => each.shell.run(`${join}\n${untilRolledOut}`)));
  const submit = 'echo hello | kubectl exec -i verbatim-1 -- verbatim submit';
  t.match(await shell.run(submit), 'block 1, index 0');
  await shell.run(`kubectl delete pod verbatim-1
    until kubectl wait --for condition=Ready pod/verbatim-1; do sleep 1; done`);
  t.match(await shell.run(submit), 'block 2, index 0', 'a new pod starts by itself');
  for (const { close } of members) await close();
}

/** The node has no RDMA device, so the pod has only the command and the rights of the chart's orderer. */
export async function lockMemory(t: Test, cluster: Sandbox): Promise<void> {
  const find = await render('rdma.enabled=true,replicas=1,rdma.addresses={10.9.0.1}');
  const { securityContext, containers } = find('StatefulSet').spec.template.spec;
  const { name, image, command, securityContext: rights } = containers[0];
  const args = ['cat', '/proc/self/status'];
  const container = { name, image, command, args, securityContext: rights };
  const spec = { restartPolicy: 'Never', securityContext, containers: [container] };
  const { shell, close } = await openNamespace(cluster, 'rdma');
  const status = await shell.run(
    `kubectl label namespace rdma pod-security.kubernetes.io/enforce-; kubectl create --filename -
    until kubectl logs rdma | grep -E 'CapEff|with-ipc-lock:'; do sleep 1; done`,
    JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'rdma' }, spec }),
  );
  t.match(status, /CapEff:\s+0+4000$/m);
  await close();
}
