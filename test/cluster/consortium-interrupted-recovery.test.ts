/** The commands that replace lost machines and members are killed at each of their steps, and repeated. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { foundConsortium, type Server } from '../networks/consortium.ts';
import { addressOf, interrupt, requireOrderingInBothChannels } from './consortium-interruptions.ts';

const { folder, servers, addServer, agree } = await foundConsortium(t);
const [alpha, beta, gamma, delta] = servers as [Server, Server, Server, Server];
const anchor = join(folder, 'main.anchor');
writeFileSync(anchor, await alpha.require(['get', 'anchor']));
await alpha.require(['apply', await agree(['channel', 'trade'], [alpha, beta, gamma])]);

const movedBeta = await addServer('beta', beta.key);

t.test('interruptions: move replaces a lost machine', async (t) => {
  await beta.kill();
  rmSync(movedBeta.home, { recursive: true });
  const flags = ['--key', beta.key, '--anchor', anchor, ...addressOf(movedBeta)];
  t.match(await interrupt(movedBeta, 'move', 'beta', ...flags), /is ready/);
  await requireOrderingInBothChannels(movedBeta);
});

const epsilon = await addServer('epsilon');

t.test('interruptions: join replaces a member', async (t) => {
  const file = await agree(['replace', 'delta', epsilon.card], [alpha, movedBeta, gamma, epsilon]);
  t.match(await interrupt(epsilon, 'join', file), /is ready/);
  await delta.kill();
  await requireOrderingInBothChannels(epsilon);
});

t.test('interruptions: restart, approve, apply and join continue the chains', async (t) => {
  writeFileSync(anchor, await alpha.require(['get', 'anchor']));
  for (const server of [movedBeta, epsilon]) await interrupt(server, 'stop');
  const lost = await addServer('epsilon', epsilon.key);
  const file = join(folder, 'restart');
  const without = ['--without', '2'];
  writeFileSync(file, await alpha.require(['propose', 'restart', lost.card, ...without]));
  const approval = ({ key }: Server) => ['approve', file, '--yes', '--key', key, ...without];
  await lost.require([...approval(lost), '--anchor', anchor]);
  await alpha.require(['restart', file, '--yes', ...without]);
  await interrupt(gamma, 'restart', file, '--yes', ...without);
  t.match(await interrupt(alpha, 'restart', file, '--yes', ...without), /is ready/);
  await lost.require([...approval(lost), '--anchor', anchor]);
  await gamma.require(approval(gamma));
  t.match(await interrupt(alpha, ...approval(alpha)), /That is enough/);
  await interrupt(alpha, 'apply', file);
  await gamma.require(['apply', file]);
  await interrupt(lost, 'join', file);
  await movedBeta.require(['join']);
  await requireOrderingInBothChannels(lost);
});
