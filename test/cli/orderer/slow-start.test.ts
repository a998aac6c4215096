/** An orderer whose ledger is slow to read shows its progress before its channel is open. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { initNetwork } from '../../../cli/network/create-network.ts';
import { fetchHealth } from '../../../cli/network/health.ts';
import { apiUrl, ordererHome } from '../../../cli/network/home.ts';
import { defaultSettings } from '../../../ledger/config/settings.ts';
import { BlockFiles } from '../../../ledger/store/block-files.ts';
import { ProgressWatch } from '../../../orderer/host/channels/progress-watch.ts';
import { openOrderer } from '../../../orderer/host/rest/orderer.ts';
import { loadConfig } from '../../../orderer/settings/config.ts';
import { reserveBasePort } from '../../networks/ports.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { until } from '../../support/until.ts';

t.test('start: /readyz shows the progress while the channel is being opened', async (t) => {
  const basePort = await reserveBasePort(t);
  const network = await initNetwork(join(await makeTempFolder(t), 'network'), {
    channel: 'main',
    orderers: 1,
    basePort,
    writers: 'anyone',
    durability: 'sync',
  });
  const [home, url] = [ordererHome(network.home, 1), apiUrl(network, 1)];
  const file = readFileSync(join(home, 'orderer.json'), 'utf8');
  const config = loadConfig({ home, file, environment: {}, flags: {} });
  const notes: unknown[] = [];
  const open = () => openOrderer(config, ({ note }) => void (note && notes.push(note)), t.error);
  const isReady = async () => (await fetchHealth(url))?.status === 'pass';

  const first = await open();
  await until(isReady);
  // A start reads the blocks below the stable checkpoint, and a checkpoint waits for the ledger's next write. Only more
  // blocks than the window has make sure that there is one.
  const blockCount = defaultSettings.window + 1;
  for (let count = 0; count < blockCount; count++)
    await (
      await fetch(`${url}/v1/transactions?wait=certified`, { method: 'POST', body: 'data' })
    ).text();
  await first.close();

  // Each read is slow until the orderer reports its progress, and then waits until that was seen.
  let onSeen = (): void => {};
  const seen = new Promise<void>((resolve) => (onSeen = resolve));
  const { read } = BlockFiles.prototype;
  t.capture(BlockFiles.prototype, 'read', async function (this: BlockFiles, ...args) {
    await (notes.length === 0 ? sleep(300) : seen);
    return read.apply(this, args as Parameters<typeof read>);
  });
  notes.length = 0;
  const starting = open();
  t.teardown(async () => (await starting).close());
  await until(async () => (await fetchHealth(url)) !== undefined);
  const check = (await fetchHealth(url))?.checks['channel'];
  t.match(check, { status: 'fail', hint: String(notes[0]), progress: { task: /newest/ } });
  t.equal((await fetch(`${url}/v1/chain`)).status, 503);
  onSeen();
  await starting;
  await until(isReady);
  t.match(await (await fetch(`${url}/v1/chain`)).json(), { height: String(blockCount + 1) });
});

t.test('progress: an open channel is not ready only while a task takes long', async (t) => {
  let nowMs = 0;
  t.capture(performance, 'now', () => nowMs);
  const watch = new ProgressWatch(
    () => {},
    () => t.fail('the channel is open'),
  );
  watch.onOpen();
  const checkAt = (timeMs: number, done: number) => {
    nowMs = timeMs;
    watch.onProgress('reading', done, 9);
    return watch.check?.progress?.done;
  };
  const shown = [checkAt(5_000, 1), checkAt(6_000, 2), checkAt(6_500, 3), checkAt(6_600, 9)];
  t.strictSame([...shown, checkAt(60_000, 1)], [undefined, 2, 2, undefined, undefined]);
});
