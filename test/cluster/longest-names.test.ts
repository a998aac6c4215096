/** The commands work with the longest names of channels, members and sockets, and the highest number of an orderer. */

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { draftChange } from '../../cli/consortium/draft.ts';
import { readProposal, writeProposal } from '../../cli/consortium/proposal-file.ts';
import { readTerms, verifyChains } from '../../cli/consortium/review.ts';
import { verbatim } from '../networks/command-line.ts';
import { createServers, type Server, untilReady } from '../networks/consortium.ts';
import { reservePlace } from '../networks/network.ts';

/** They differ only at their ends. */
const [first, further] = ['1', '2'].map((end) => end.padStart(249, 'x')) as [string, string];

t.test("longest names: an owner's commands work in all channels", async (t) => {
  const { folder, home, basePort } = await reservePlace(t);
  // The sockets of the first channel just fit.
  const temporary = join(folder, 't').padEnd(82, 't');
  mkdirSync(temporary);
  const environment = {
    VERBATIM_HOME: home,
    VERBATIM_BASE_PORT: String(basePort),
    TMPDIR: temporary,
  };
  const run = async (...args: string[]) => {
    const { code, stdout, stderr } = await verbatim(args, environment, 'data');
    if (code !== 0 || /too long|not recorded/.test(stderr)) throw new Error(`${args}: ${stderr}`);
    return stdout + stderr;
  };
  await run('network', 'init', '--channel', first, '--fault-model', 'hybrid');
  await run('network', 'up');
  await run('network', 'channels', 'add', further);
  const change = ['network', 'settings', '--channel', further, 'duplicateWindow=16777216'];
  t.match(await run(...change), / 2\.\d GB of memory/);
  await run('network', 'writers', 'add', '--new', join(folder, 'k'.repeat(255)));
  await run('network', 'add');
  await run('network', 'rekey', '2');
  const backup = join(folder, 'b'.repeat(255));
  await run('backup', backup);
  await run('network', 'down');
  await run('restore', backup, '--orderer', '1', '2', '3', '4');
  await run('network', 'restart');
  for (const channel of [first, further]) {
    const [id] = (await run('submit', '--channel', channel)).split(' ');
    t.match(await run('get', 'proof', id!, '--channel', channel), channel);
  }
  await run('scrub');
  await run('network', 'channels', 'remove', further, '--yes');
});

t.test("longest names: the members' commands work, also for orderer 4294967295", async (t) => {
  const { folder, addServer, agree } = await createServers(t);
  const add = (name: string, key?: string) => addServer(name.padEnd(32, 'x'), key);
  const servers = await Promise.all(['a', 'b', 'c', 'd'].map((name) => add(name)));
  const [alpha, beta, gamma, delta] = servers as [Server, Server, Server, Server];
  const cards = servers.map(({ card }) => card);
  const founding = await agree(['network', ...cards, '--channel', first], servers);
  await Promise.all(servers.map((server) => server.require(['join', founding])));
  await untilReady(alpha, 4);
  await alpha.require(['apply', await agree(['channel', further], [alpha, beta, gamma])]);
  t.match(await delta.require(['rekey']), /is ready/);

  const highest = 2 ** 32 - 1;
  const epsilon = await add('e');
  const file = join(folder, 'p'.repeat(255));
  writeFileSync(file, await alpha.require(['propose', 'add', epsilon.card]));
  await seatFirst(file, highest, alpha);
  for (const { require, key } of [alpha, beta, gamma, epsilon])
    t.match(await require(['approve', file, '--yes', '--key', key]), `to ${highest}, 1, 2, 3, 4.`);
  t.match(await epsilon.require(['join', file]), `Orderer ${highest} of`);
  await delta.kill();
  const [id] = (await epsilon.require(['submit', '--channel', further], 'data')).split(' ');
  t.match(await epsilon.require(['get', 'proof', id!, '--channel', further]), further);
  await epsilon.require(['backup', join(folder, 'backup')]);
  t.match(await epsilon.require(['verify', 'chain']), /blocks valid/);
  const zeta = await add('z');
  t.match((await epsilon.run(['propose', 'add', zeta.card])).stderr, 'and its orderer 5.');

  // The rest is no quorum, and restarts.
  await gamma.kill();
  const lost = await Promise.all([gamma, delta].map(({ name, key }) => add(name, key)));
  const anchor = join(folder, 'anchor');
  writeFileSync(file, await alpha.require(['propose', 'restart', ...lost.map(({ card }) => card)]));
  writeFileSync(anchor, readFileSync(join(alpha.home, 'genesis.block')));
  const approve = ({ require, key }: Server) =>
    require(['approve', file, '--yes', '--key', key, '--anchor', anchor]);
  const survivors = [alpha, beta, epsilon];
  for (const server of lost) await approve(server);
  for (const server of [...survivors, alpha, beta])
    await server.require(['restart', file, '--yes', '--accept-loss']);
  for (const server of [...lost, beta, epsilon]) await approve(server);
  for (const server of survivors) await server.require(['apply', file]);
  await Promise.all(lost.map((server) => server.require(['join', file])));
  t.match(await epsilon.require(['submit', '--channel', further], 'data'), /block/);
});

/** Changes the proposal as no command would: its newcomer gets this number, and the first seat. */
async function seatFirst(file: string, orderer: number, { home }: Server): Promise<void> {
  const proposal = readProposal([file]);
  const parts = readTerms(proposal).channels.map((part) => {
    if (part.kind !== 'agreed') return part;
    const { seats } = part.agreed;
    const newcomer = { ...seats.at(-1)!, orderer };
    return { ...part, agreed: { ...part.agreed, seats: [newcomer, ...seats.slice(0, -1)] } };
  });
  const configs = verifyChains(proposal, [join(home, 'genesis.block')]);
  await writeProposal(file, draftChange(configs, parts));
}
