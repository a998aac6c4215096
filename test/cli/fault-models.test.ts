/** What the command line allows and refuses in each fault model, without running orderers. */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import t from 'tap';
import { toHex } from '../../base/text.ts';
import type { Administration } from '../../cli/channel/administration.ts';
import { requireRemovable } from '../../cli/machine/network-file.ts';
import { replaceMember } from '../../cli/members/consenter-change.ts';
import { counterHome, readGenesisFile } from '../../cli/network/home.ts';
import { listInstances } from '../../cli/restart/rest-block.ts';
import { SignedRestart } from '../../cli/restart/signed-restart.ts';
import { countersOption } from '../../cli/terminal/output.ts';
import { readCounter } from '../../counter/process/folder.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import { operatorRestartBlock } from '../../ledger/config/operator-restart.ts';
import { formatCounter } from '../../ledger/counters.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { faultModelOf } from '../../ledger/fault-model.ts';
import { verbatim } from '../networks/command-line.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const home = join(await makeTempFolder(t), 'home');
const run = (words: string) => verbatim(words.split(' '), { VERBATIM_HOME: home });

t.test('network up: three orderers without a fault model get the two that fit', async (t) => {
  t.match(await run('network up --orderers 3'), {
    code: 2,
    stderr: /--fault-model crash.*--fault-model hybrid/,
  });
  t.notOk(existsSync(home));
});

t.test('network init: block 0 of a hybrid network lists the counters in its folder', async (t) => {
  t.match(await run('network init --fault-model hybrid'), { code: 0 });
  const { consenters } = channelConfig(nodeCrypto, readGenesisFile(home));
  t.strictSame(
    consenters.map(({ counter }) => formatCounter(counter!)),
    [1, 2, 3]
      .map((id) => readCounter(counterHome(home, id)))
      .map(({ key, instance }) => `${key}:${instance}`),
  );
  t.match(await run('network up --fault-model crash'), {
    code: 2,
    stderr: /exists already.*settings faultModel=crash/,
  });
});

t.test(
  'members: a new entry keeps the counter of its channel, unless it has another key',
  async (t) => {
    const config = channelConfig(nodeCrypto, readGenesisFile(home));
    const member = config.consenters[0]!;
    const [listed, other] = [member.counter!, config.consenters[1]!.counter!];
    const counterAfter = (counter: typeof member.counter) =>
      replaceMember(config, 1, { ...member, counter }).consenters?.[0]?.counter;
    t.strictSame(counterAfter(undefined), listed);
    t.strictSame(counterAfter({ key: listed.key, instance: other.instance }), listed);
    t.strictSame(counterAfter(other), other);
  },
);

t.test('channels add: needs the listed counters of a quorum, and not of all', async (t) => {
  const config = channelConfig(nodeCrypto, readGenesisFile(home));
  // The path begins with the number of the orderer whose counter is reported.
  const server = createServer(({ url = '' }, response) => {
    const [, owner, , route] = url.split('/');
    const [key, instance] = formatCounter(config.consenters[Number(owner) - 1]!.counter!).split(
      ':',
    );
    response.writeHead(route === 'cluster' ? 200 : 404, { 'content-type': 'application/json' });
    response.end(JSON.stringify({ counter: { isReachable: true, key, instance } }));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.teardown(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  const withCountersOf = (...owners: number[]) =>
    listInstances(
      {} as Administration,
      config,
      owners.map((owner, index) => ({ id: index + 1, url: `http://127.0.0.1:${port}/${owner}` })),
    );
  await t.resolves(withCountersOf(1, 2, 1));
  await t.rejects(withCountersOf(1, 1, 1), { kind: 'failed', message: /cannot order.* 2, 3 do/ });
});

t.test('restart block: one that an interrupted command has signed is found again', async (t) => {
  const config = channelConfig(nodeCrypto, readGenesisFile(home));
  const sign = (salt: number) =>
    Buffer.from(
      operatorRestartBlock(nodeCrypto, config, readGenesisFile(home), [], {}, Uint8Array.of(salt)),
    );
  const [tip, record] = [toHex(config.hash), new SignedRestart(home, undefined)];
  await record.remember(sign(1));
  t.strictSame(record.find(tip), sign(1));
  t.equal(record.find('00'), undefined, 'another end');
  const flipped = (offset: number) => sign(1).with(offset, sign(1)[offset]! ^ 1);
  const damagedFiles = {
    empty: Buffer.alloc(0),
    truncated: sign(1).subarray(0, 200),
    zeroed: Buffer.alloc(sign(1).length),
    'another previous hash': flipped(sign(1).indexOf(config.hash)),
    'another envelope': flipped(300),
  };
  for (const [damage, bytes] of Object.entries(damagedFiles)) {
    await record.remember(bytes);
    t.throws(() => record.find(tip), /block is damaged/, damage);
  }
  await record.forget();
});

t.test(
  'members: the last fault that a channel tolerates is not given up by a removal',
  async (t) => {
    t.throws(() => requireRemovable(faultModelOf('byzantine', 4), ''), /Fewer than 4 .* byzantine/);
    t.throws(() => requireRemovable(faultModelOf('hybrid', 3), ''), /Fewer than 3 .* hybrid/);
    t.throws(() => requireRemovable(faultModelOf('crash', 1), ''), /only orderer/);
    t.doesNotThrow(() => requireRemovable(faultModelOf('crash', 4), ''));
    t.doesNotThrow(() => requireRemovable(faultModelOf('byzantine', 3), ''));
  },
);

t.test('--counter: takes one entry for each orderer', async (t) => {
  const parseArg = countersOption().parseArg!<Map<number, unknown> | undefined>;
  const entry = `${'ab'.repeat(32)}:${'cd'.repeat(24)}`;
  const first = parseArg(`2=${entry}`, undefined);
  t.strictSame([...parseArg(`10=${entry}`, first)!.keys()], [2, 10]);
  t.throws(() => parseArg(`2=${entry}`, first), /Orderer 2 is named twice/);
  t.throws(() => parseArg(entry, first), /number of an orderer/);
  t.throws(() => parseArg(`3=${entry}0`, first), /<key>:<instance>/);
});
