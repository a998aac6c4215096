/** What a gateway without clients tells probes and monitors. */
import t, { type Test } from 'tap';
import type { OrdererState } from '../../coordination/gateway/readiness.ts';
import { answerWord } from '../../coordination/gateway/words.ts';
import { until } from '../support/until.ts';
import { MemoryChain } from './memory-chain.ts';
import { RawClient, sendWord } from './raw-client.ts';
import { startGateway } from './service.ts';

t.jobs = 4;

/** `stateOf`: what each of four orderers says in place of the truth. */
async function startProbed(
  t: Test,
  stateOf: (orderer: number) => Partial<OrdererState>,
  chain = new MemoryChain(),
  orderers = [chain.connect()],
) {
  let count = 0;
  const probes = [0, 1, 2, 3].map((orderer) => async () => {
    count++;
    return { isReady: true, height: chain.blocks.length, oldest: 0, ...stateOf(orderer) };
  });
  const started = await startGateway(t, chain, { probes, probeIntervalMs: 20, orderers });
  const awaitRounds = (rounds: number): Promise<void> => {
    const end = count + 4 * rounds;
    return until(() => count >= end);
  };
  return { ...started, awaitRounds };
}

t.test('readiness: probes write nothing, whatever one orderer says', async (t) => {
  const lie = { isReady: false, height: 1e9, oldest: 1e9 };
  const { port, chain, gateway, awaitRounds } = await startProbed(t, (id) => (id === 0 ? lie : {}));
  await awaitRounds(2);
  const height = chain.blocks.length;
  await awaitRounds(12);
  t.equal(await sendWord(port, 'isro'), 'rw');
  t.equal(chain.blocks.length, height);
  t.match(gateway.view.readiness, { readyOrderers: 3, oldestBlock: 0 });
});

t.test('readiness: an outage shows without sessions, although one orderer denies it', async (t) => {
  let isDown = false;
  const { port, chain, logged } = await startProbed(t, (id) => ({ isReady: !isDown || id === 0 }));
  const resume = chain.pause();
  isDown = true;
  await until(() => logged.some(({ message }) => message === 'not serving'));
  t.equal(await sendWord(port, 'isro'), 'null');
  for (const word of ['srvr', 'stat', 'mntr'])
    t.equal(
      await sendWord(port, word),
      'This ZooKeeper instance is not currently serving requests\n',
    );
  isDown = false;
  resume();
  await until(() => logged.some(({ message }) => message === 'serving again'));
  t.equal(await sendWord(port, 'isro'), 'rw');
});

t.test('readiness: in the fault model crash, one orderer proves a height', async (t) => {
  const chain = new MemoryChain({ faultModel: 'crash' });
  const ahead = { height: 1e9, oldest: 7 };
  const { gateway, awaitRounds } = await startProbed(t, (id) => (id === 0 ? ahead : {}), chain);
  await awaitRounds(2);
  const height = chain.blocks.length;
  // The gateway doubts that it has all blocks, and sends heartbeats.
  await until(() => chain.blocks.length > height);
  t.equal(gateway.view.readiness.oldestBlock, 7);
});

t.test('readiness: a gateway leaves an orderer that withholds blocks', async (t) => {
  const chain = new MemoryChain();
  let isSilent = false;
  const orderers = [chain.connect('silent', () => isSilent), chain.connect()];
  const { gateway } = await startProbed(t, () => ({}), chain, orderers);
  isSilent = true;
  await startGateway(t, chain);
  await until(() => gateway.view.hasSeenOthers);
  t.equal(gateway.follower.selector.orderer, orderers[1]);
});

t.test("words: any number of gateways passes the checks of Solr's status page", async (t) => {
  const chain = new MemoryChain();
  const gateways = [];
  for (const expected of [
    ['standalone'],
    ['standalone-replica', 'standalone'],
    ['standalone-replica', 'standalone-replica', 'standalone'],
  ]) {
    gateways.push(await startGateway(t, chain));
    const states = [];
    for (const { port, gateway } of gateways) {
      await until(() => gateway.follower.appliedChain.head.height === chain.blocks.length);
      const monitor = await sendWord(port, 'mntr');
      t.match(monitor, /^(zk_\w+\t[\w.-][^\t\n]*\n)+$/, 'Telegraf accepts each line');
      t.match(await sendWord(port, 'conf'), /^(\w+=[^=\n]+\n)+$/);
      states.push(/zk_server_state\t(.*)/.exec(monitor)![1]);
    }
    t.strictSame(states, expected, 'at most one is standalone, and none is leader or follower');
  }
});

t.test('words: other machines get only those that the operator has named', async (t) => {
  const { gateway } = await startGateway(t, undefined, { remoteWords: ['stat'] });
  await RawClient.connect(gateway.port);
  t.match(answerWord(gateway.view, 'stat', '192.0.2.1'), /^Clients:\n \/127\.0\.0\.1/m);
  t.match(answerWord(gateway.view, 'dump', '192.0.2.1'), /not executed/);
});
