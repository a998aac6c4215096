/** The channels of a process share one bound for their memory. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import t from 'tap';
import { budget, divideMachine } from '../../base/limits/budget.ts';
import { defaultSettings } from '../../ledger/config/settings.ts';
import { encodeList } from '../../ledger/envelope.ts';
import {
  fittingPoolBytes,
  memoryWarnings,
  queuedBytesMax,
  recentBytesMax,
  smallestShareOf,
} from '../../orderer/host/channels/channel-memory.ts';
import { ChannelRegistry } from '../../orderer/host/channels/channel-registry.ts';
import { HostedChannel } from '../../orderer/host/channels/hosted-channel.ts';
import { createAdmission, envelope } from '../support/admission.ts';

const mebibyte = 2 ** 20;
const configOf = (n: number) => ({ faultModel: { n }, settings: defaultSettings });
const budgetOf = (mebibytes: number) =>
  divideMachine({ cores: 2, memoryBytes: mebibytes * mebibyte, lockableBytes: Infinity });

/** A channel that only reports the share that it needs. */
function createChannel(name: string, shareBytesMin: number) {
  const hosted = new HostedChannel({
    name,
    log() {},
    run(onEvent) {
      queueMicrotask(() => {
        onEvent({ kind: 'memory', shareBytesMin });
        onEvent({ kind: 'onboarding' });
      });
      return { close: () => onEvent({ kind: 'closed' }) };
    },
  });
  return { hosted };
}

t.test('channel memory: the buffers of a channel fit into every sufficient share', async (t) => {
  for (const n of [1, 4, 16, 64])
    for (const factor of [1, 1.5, 4, 100]) {
      const config = configOf(n);
      const share = factor * smallestShareOf(config, 0);
      const window = 128 * defaultSettings.duplicateWindow;
      const pools = (n + 1) * fittingPoolBytes(config, share);
      const bytes = pools + window + recentBytesMax(share) + queuedBytesMax(share);
      t.ok(bytes <= share, `${n} orderers, ${factor} times the smallest share`);
    }
});

t.test('channel memory: the usual containers suffice for the usual channels', async (t) => {
  t.ok(fittingPoolBytes(configOf(4), budgetOf(2048).channelBytes) >= 64 * mebibyte);
  t.ok(smallestShareOf(configOf(4), 10_000) <= budgetOf(512).channelBytes / 2);
  t.ok(budgetOf(512).channelsMax >= 50);
});

t.test('channel memory: the shares follow the channels, also in other threads', async (t) => {
  const module = new URL('../../orderer/host/channels/channel-memory.js', import.meta.url);
  const script = `
    const { parentPort } = require('node:worker_threads');
    import('${module}').then(({ fittingPoolBytes }) =>
      parentPort.on('message', (config) => parentPort.postMessage(fittingPoolBytes(config))));`;
  const worker = new Worker(script, { eval: true });
  t.teardown(() => worker.terminate());
  const askThread = async (): Promise<number> => {
    worker.postMessage(configOf(4));
    return (await once(worker, 'message'))[0];
  };
  const registry = new ChannelRegistry();
  const needed = budget.channelBytes / 2;
  const join = (name: string) => registry.join(name, async () => createChannel(name, needed));

  await join('a');
  t.equal(await askThread(), fittingPoolBytes(configOf(4), budget.channelBytes));
  await join('b');
  t.equal(await askThread(), fittingPoolBytes(configOf(4), budget.channelBytes / 2));
  t.strictSame(memoryWarnings(), []);
  await join('c');
  t.match(memoryWarnings(), [{ code: 'memory-limit', detail: /raise its limit to \d+ MiB/ }]);
  await registry.remove('a', async () => {});
  t.strictSame(memoryWarnings(), []);
  await registry.close();
  t.equal(await askThread(), fittingPoolBytes(configOf(4), budget.channelBytes));
});

t.test('channel memory: a further channel is refused, and earlier ones still open', async (t) => {
  const registry = new ChannelRegistry(2);
  t.teardown(() => registry.close());
  for (const name of ['a', 'b', 'c']) await registry.open(createChannel(name, 0));
  const joining = registry.join('d', () => Promise.reject(new Error('its folder was made')));
  await t.rejects(joining, { kind: 'too-many', message: /for 2 channels.* has 3/ });
  t.equal(registry.size, 3);
});

t.test('channel memory: a small pool takes a larger envelope when it is empty', async (t) => {
  const { admission } = createAdmission({ pool: 10 });
  const list = encodeList([envelope('1'), envelope('2')]);
  const result = await admission.submit(list, { wait: 'admitted', timeoutMs: 0 });
  t.equal(result?.admittedCount, 1);
  t.match(result?.item(1), { kind: 'rejected', code: 'pool-full' });
});
