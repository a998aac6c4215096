/** Channels with one consenter each that share one thread, and are used through their proxies. */

import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import type { ChannelPort } from '../../../api/port.ts';
import { initNetwork } from '../../../cli/network/create-network.ts';
import { ordererHome } from '../../../cli/network/home.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { encodeList } from '../../../ledger/envelope.ts';
import { readGenesis } from '../../../ledger/verify/audit.ts';
import { createChannelFolder } from '../../../orderer/host/channels/channel-folders.ts';
import { ChannelThreads } from '../../../orderer/host/channels/channel-threads.ts';
import { HostedChannel } from '../../../orderer/host/channels/hosted-channel.ts';
import { loadConfig } from '../../../orderer/settings/config.ts';
import { SharedPorts } from '../../../orderer/transport/shared-port.ts';
import { makeFurtherGenesis } from '../../networks/further-channels.ts';
import type { FaultyCalls } from '../../orderer/faulty-kind.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { until } from '../../support/until.ts';

type TestChannel = HostedChannel<never, FaultyCalls>;

async function createChannels(t: Test, names: readonly string[]) {
  const channels: TestChannel[] = [];
  const folder = await makeTempFolder(t);
  t.teardown(() => Promise.all(channels.map((channel) => channel.close())));
  const options = {
    channel: 'main',
    orderers: 1,
    basePort: 1,
    writers: 'anyone',
    durability: 'sync',
  } as const;
  const network = await initNetwork(join(folder, 'network'), options);
  const home = ordererHome(network.home, 1);
  const file = readFileSync(join(home, 'orderer.json'), 'utf8');
  const config = loadConfig({ home, file, environment: {}, flags: {} });
  const setup = { atStart: config, current: config };
  const threads = new ChannelThreads(new URL('../../orderer/faulty-kind.js', import.meta.url), 1);
  const ports = new SharedPorts();
  /** The first cause, by channel. */
  const failures = new Map<unknown, unknown>();
  for (const name of names) {
    const block = makeFurtherGenesis(network.home, name);
    const owner = { orderer: 1, genesis: readGenesis(nodeCrypto, block).hash };
    const start = {
      name,
      folder: await createChannelFolder(folder, name, { 'genesis.block': block }, owner),
      setup: () => setup,
      log: () => {},
      clientKeyFile: config.key,
    };
    channels.push(
      new HostedChannel({
        name,
        log: ({ channel, why }) => failures.set(channel, failures.get(channel) ?? why),
        run: (onEvent) => threads.run({ ...start, sharedPorts: ports.connectChannel() }, onEvent),
      }),
    );
  }
  return { folder, channels, failures };
}

const listOf = (port: ChannelPort, count: number): Uint8Array =>
  encodeList(Array.from({ length: count }, () => port.signForClient(Buffer.from('data'))!));

const stoppedError = { message: /^channel \w+ has stopped$/ };
const certified = { wait: 'certified', timeoutMs: 60_000 } as const;

async function order({ running }: TestChannel): Promise<unknown> {
  const { port } = running!;
  return (await port.submit(listOf(port, 1), certified))?.item(0);
}

t.test(
  'channel threads: a failed channel is opened again, and its neighbour runs on',
  async (t) => {
    const { folder, channels, failures } = await createChannels(t, ['good', 'a', 'b', 'c', 'd']);
    const [good, a, b, c, d] = channels as [
      TestChannel,
      TestChannel,
      TestChannel,
      TestChannel,
      TestChannel,
    ];
    const genesisFile = join(folder, 'd/genesis.block');
    const genesis = readFileSync(genesisFile);
    writeFileSync(genesisFile, 'damaged');
    await Promise.all(channels.map((channel) => channel.open()));
    t.match(d.summary, {
      status: 'failed',
      checks: [{ pass: false, hint: /genesis.block cannot be used/ }],
    });
    writeFileSync(genesisFile, genesis);
    const firstRun = good.running;
    await Promise.all([good, a, b, c].map(order));

    const { stopped } = b.running!.port;
    await b.running!.calls.breakAppend();
    await t.rejects(order(b), stoppedError, 'an assertion in a turn');
    t.ok(stopped.aborted);
    const nextSegment = join(folder, 'c/journal/segment-0000000002');
    rmSync(nextSegment);
    mkdirSync(nextSegment);
    await c.running!.calls.writeLargeRecord().catch(() => {}); // The channel may stop first.
    await a.running!.calls.breakTicks().catch(() => {});
    await until(() => failures.size === 4);
    t.match(Object.fromEntries(failures), {
      a: /^an impossible/,
      b: /^an impossible/,
      c: /^cannot write the journal/,
    });
    rmSync(nextSegment, { recursive: true });
    writeFileSync(nextSegment, '');

    await until(() => channels.every(({ status }) => status === 'active'));
    for (const channel of channels)
      t.match(await order(channel), { status: 'certified' }, channel.name);
    t.equal(good.running, firstRun, 'the neighbour was not interrupted');
  },
);

t.test('channel threads: the channels of a thread that ends are opened again', async (t) => {
  const { channels, failures } = await createChannels(t, ['a', 'b']);
  await Promise.all(channels.map((channel) => channel.open()));
  await Promise.all(channels.map(order));
  await channels[0]!.running!.calls.breakThread().catch(() => {});
  await until(() => failures.size === 2 && channels.every(({ status }) => status === 'active'));
  t.match([...failures.values()], [/thread has ended.*impossible state/, /its thread has ended/]);
  for (const channel of channels) t.match(await order(channel), { place: { block: 2 } });
});

t.test('channel threads: a busy channel does not starve its neighbour', async (t) => {
  const { channels } = await createChannels(t, ['busy', 'quiet']);
  const [busy, quiet] = channels as [TestChannel, TestChannel];
  await Promise.all(channels.map((channel) => channel.open()));
  await Promise.all(channels.map(order));
  const { port } = busy.running!;
  const list = listOf(port, 500);
  // These clients keep the queue of their channel full until the other one has ordered.
  let isDone = false;
  let listCount = 0;
  const clients = Array.from({ length: 50 }, async () => {
    for (; !isDone; listCount++)
      await port.submit(list, { ...certified, wait: 'admitted', needsItems: false });
  });
  await until(() => listCount >= 50);
  for (const block of [2, 3, 4]) t.match(await order(quiet), { place: { block } });
  isDone = true;
  await Promise.all(clients);
});

t.test('channel proxy: has the state of its channel when a call returns', async (t) => {
  const [channel] = (await createChannels(t, ['a'])).channels as [TestChannel];
  await channel.open();
  const { port } = channel.running!;
  const heights: number[] = [];
  port.onHeight((height) => heights.push(height));
  const list = listOf(port, 2);
  const result = await port.submit(list, certified);
  t.match([port.height, port.chain().height, heights], [2, 2, [2]]);
  const { id } = result!.item(1);
  t.strictSame(await port.transaction(id!), { status: 'certified', place: { block: 1, index: 1 } });
  t.match(await port.ledger.block(1), { kind: 'block' });
  t.equal(await port.ledger.numberOf(port.chain().tip), 1);
  t.equal(port.writersAt(1), 'anyone');
  t.match(await port.administration!.installation('0'.repeat(64)), { id: 1 });
  t.equal(await port.submit(Uint8Array.of(9), certified), undefined, 'a list that cannot be split');
  t.match(
    (await port.submit(list, certified))!.item(0),
    { duplicate: true },
    'the list was copied',
  );
  await channel.close();
  await t.rejects(port.ledger.block(1), stoppedError);
});

t.test('channel proxy: large lists reuse buffers, and their duplicates are found', async (t) => {
  const [channel] = (await createChannels(t, ['a'])).channels as [TestChannel];
  await channel.open();
  const { port } = channel.running!;
  const countDuplicates = async (list: Uint8Array): Promise<number> => {
    const result = (await port.submit(list, certified))!;
    t.match(result, { rejectedCount: 0, isComplete: true });
    const items = Array.from({ length: result.count }, (_, row) => result.item(row));
    return items.filter((item) => item.kind === 'admitted' && item.duplicate).length;
  };
  // Each is shorter than the one that had its buffer before.
  const lists = [400, 399, 398].map((count) => listOf(port, count));
  for (const list of lists) t.equal(await countDuplicates(list), 0);
  t.equal(await countDuplicates(lists[0]!), 400);
});
