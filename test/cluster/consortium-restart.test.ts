/** A consortium with two channels loses two of its four machines, and restarts by the commands. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { foundConsortium, type Server, untilReady } from '../networks/consortium.ts';

t.test('consortium: restarts all channels after losing two machines', async (t) => {
  const { folder, servers, addServer, agree } = await foundConsortium(t);
  const [alpha, beta, gamma, delta] = servers as [Server, Server, Server, Server];
  await alpha.require(['apply', await agree(['channel', 'trade'], [alpha, beta, gamma])]);
  await alpha.require(['submit', '--channel', 'trade'], 'before');
  t.match(await delta.run(['propose', 'restart']), {
    code: 1,
    stderr: /no chain restart is needed/,
  });

  await Promise.all([beta.kill(), gamma.kill()]);
  const lost = await Promise.all([beta, gamma].map(({ name, key }) => addServer(name, key)));
  const file = join(folder, 'restart');
  writeFileSync(file, await alpha.require(['propose', 'restart', ...lost.map(({ card }) => card)]));
  const anchor = join(beta.home, 'genesis.block');
  const approve = (server: Server) =>
    server.require(['approve', file, '--yes', '--key', server.key, '--anchor', anchor]);
  for (const server of lost) t.match(await approve(server), /your orderer is lost/);
  t.match(await alpha.require(['restart', file], 'y\n'), /on to delta/);
  t.match(await delta.require(['restart', file, '--yes']), /on to alpha/);
  t.match(await alpha.require(['restart', file, '--yes']), /is ready/);
  for (const server of lost) t.match(await approve(server), /trade after block 1 /);
  t.match(await approve(delta), /That is enough/);
  for (const server of [alpha, delta]) await server.require(['apply', file]);
  t.match(await alpha.run(['join', file]), { stderr: /lacks the card/ });
  await Promise.all(lost.map((server) => server.require(['join', file])));

  await untilReady(alpha, 4);
  await lost[0]!.require(['submit'], 'after');
  await lost[1]!.require(['submit', '--channel', 'trade'], 'after');
});
