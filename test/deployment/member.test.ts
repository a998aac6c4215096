/** Four members found a consortium: two in the container of `member.yaml`, and two in the pod of the chart. */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { parse } from 'yaml';
import { makeHosts } from '../support/network-namespaces.ts';
import { outputOf, readProjectFile, skipReason } from '../support/programs.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { until } from '../support/until.ts';
import { type Manifest, render } from './chart.ts';
import { type Container, image, makeVolume, runContainer, startContainer } from './containers.ts';

t.test(
  'member: containers make their keys, join, follow the list of channels, and are restored',
  { skip: skipReason('helm', 'containers') },
  async (t) => {
    const [folder, hosts] = [await makeTempFolder(t), await makeHosts(t, 3)];
    for (const { commandPrefix } of hosts)
      await outputOf([...commandPrefix, 'ip', 'link', 'set', 'lo', 'up']);
    const find = await render('member=true,replicas=1');
    t.match(find('Service', 'verbatim').spec, {
      publishNotReadyAddresses: true,
      ports: [{ port: 8001 }, { port: 7001 }],
    });
    const [pod] = find('StatefulSet', 'verbatim').spec.template.spec.containers;
    const { orderer } = parse(
      readProjectFile('deploy/compose/member.yaml').replaceAll('$$', '$'),
    ).services;
    const kinds = [
      { ...orderer, probe: orderer.healthcheck.test.slice(1) },
      {
        command: pod.command,
        environment: Object.fromEntries(pod.env.map(({ name, value }: Manifest) => [name, value])),
        probe: pod.readinessProbe.exec.command,
      },
    ];
    const members = [0, 1, 2, 3];
    const containerOf = (member: number, command = kinds[member % 2].command): Container => ({
      host: hosts[member],
      command,
      environment: kinds[member % 2].environment,
      mounts: [
        { source: makeVolume(folder, `data${member}`, image.user), target: '/var/lib/verbatim' },
        // It stands for the machines on which the members sign, and for their mail.
        { source: makeVolume(folder, 'mail', image.user), target: '/tmp' },
      ],
    });
    async function exec(member: number, script: string): Promise<string> {
      const result = await runContainer(containerOf(member, ['sh', '-ec', `cd /tmp; ${script}`]));
      if (result.code !== 0)
        throw new Error(`${script}: ${result.stderr}\n${running[member]!.log()}`);
      return result.stdout;
    }
    const passes = async (member: number, probe = kinds[member % 2].probe) =>
      (await runContainer(containerOf(member, probe))).code === 0;
    const approve = async (signers: readonly number[]) => {
      for (const each of signers) await exec(each, `verbatim approve p --yes --key ${each}.pem`);
    };

    const running = members.map((each) => startContainer(t, containerOf(each)));
    t.ok(await passes(1, pod.livenessProbe.exec.command), 'an idle pod is live');
    t.notOk(await passes(1), 'and not ready');
    for (const each of members)
      await exec(
        each,
        `verbatim keygen ${each}.pem | verbatim card m${each} --member /dev/stdin --host ${hosts[each]!.address} > ${each}.card`,
      );
    await exec(0, 'verbatim propose network *.card > p');
    await approve(members);
    for (const each of members) await exec(each, 'cat p | verbatim join /dev/stdin');
    for (const each of members) await until(() => passes(each));
    await exec(3, 'verbatim backup - > backup');
    const memberKey = readFileSync(join(folder, 'mail/3.pem'));
    t.notOk(readFileSync(join(folder, 'mail/backup')).includes(memberKey));

    await exec(0, 'verbatim propose channel trade > p');
    await approve([0, 1, 2]);
    await exec(0, 'verbatim apply p');
    t.match(await exec(3, 'echo a | verbatim submit --channel trade'), 'block 1,');

    t.equal(await running[3]!.stop(), 0);
    rmSync(join(folder, 'data3'), { recursive: true });
    running[3] = startContainer(t, containerOf(3));
    await exec(3, 'verbatim restore - < backup; verbatim join');
    await until(() => existsSync(join(folder, 'data3/orderer4/channels/trade')));
    const submit =
      'until verbatim status --channel trade; do sleep 1; done; echo b | verbatim submit --channel trade';
    t.match(
      await exec(3, submit),
      'block 3,',
      'it votes in a new epoch of a channel that its backup lacks',
    );
  },
);
