/** The commands that found and change a consortium are killed at each of their steps, and repeated. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { listOrdererFolders } from '../../cli/machine/orderer-folder.ts';
import { createServers, type Server, untilReady } from '../networks/consortium.ts';
import {
  addressOf,
  interruptFinely,
  requireOrderingInBothChannels,
} from './consortium-interruptions.ts';

const { folder, addServer, agree } = await createServers(t);
const servers = await Promise.all(
  ['alpha', 'beta', 'gamma', 'delta'].map((name) => addServer(name)),
);
const [alpha, beta, gamma] = servers as [Server, Server, Server];

const readOrdererKey = ({ home }: Server) =>
  readFileSync(join(listOrdererFolders(home)[0]!, 'key.pem'), 'utf8');

t.test('interruptions: card, approve and join found a network', async (t) => {
  const publicKey = join(folder, 'alpha.pub');
  const { stdout } = await alpha.run(['keygen', alpha.key]);
  writeFileSync(publicKey, stdout);
  for (const name of ['orderer.new', 'client']) rmSync(join(alpha.home, name), { recursive: true });
  const card = await interruptFinely(
    alpha,
    'card',
    'alpha',
    '--member',
    publicKey,
    ...addressOf(alpha),
  );
  t.equal(card, readFileSync(alpha.card, 'utf8'));

  const file = await agree(['network', ...servers.map(({ card }) => card)], servers.slice(1));
  t.match(
    await interruptFinely(alpha, 'approve', file, '--yes', '--key', alpha.key),
    /that is enough/,
  );
  await interruptFinely(alpha, 'join', file);
  await Promise.all(servers.slice(1).map((server) => server.require(['join', file])));
  await untilReady(alpha, 4);
});

t.test('interruptions: apply adds a channel', async (t) => {
  const file = await agree(['channel', 'trade'], [alpha, beta, gamma]);
  t.match(await interruptFinely(alpha, 'apply', file), /is in force/);
  await requireOrderingInBothChannels(alpha);
});

t.test('interruptions: rekey changes the key in all channels', async (t) => {
  const before = readOrdererKey(alpha);
  await interruptFinely(alpha, 'rekey', '--key', alpha.key);
  t.not(readOrdererKey(alpha), before);
  await requireOrderingInBothChannels(alpha);
});

t.test('interruptions: move gives an orderer other ports', async (t) => {
  const other = await addServer('other');
  t.match(await interruptFinely(gamma, 'move', '--key', gamma.key, ...addressOf(other)), other.url);
  await requireOrderingInBothChannels(gamma);
});
