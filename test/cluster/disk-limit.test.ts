/** The limit of the disk at four real orderers: set by hand, and shared by two channels. */

import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { logFileIn } from '../../cli/machine/launch.ts';
import { apiUrl, channelUrl, ordererHome } from '../../cli/network/home.ts';
import { readSettingsFile, settingsFile } from '../../cli/network/orderer-settings.ts';
import { verbatim } from '../networks/command-line.ts';
import { createNetwork, startOrderers } from '../networks/network.ts';
import { sizeOf } from '../support/folder-size.ts';
import { until } from '../support/until.ts';

/** Eight clients for each URL send transactions of one size, until the sum is ordered. */
async function write(urls: readonly string[], eachBytes: number, bytes: number): Promise<void> {
  const body = 'x'.repeat(eachBytes);
  let left = bytes;
  const keepWriting = async (url: string): Promise<void> => {
    while (left > 0) {
      const response = await fetch(`${url}/v1/transactions?wait=decided`, { method: 'POST', body });
      const text = await response.text();
      if (response.ok) left -= eachBytes;
      else if ([429, 503, 504].includes(response.status)) await sleep(20);
      else throw new Error(text);
    }
  };
  await Promise.all(urls.flatMap((url) => Array.from({ length: 8 }, () => keepWriting(url))));
}

t.test('disk limit: one that is set by hand holds, also after a channel is added', async (t) => {
  const network = await createNetwork(t, { writers: 'anyone' });
  const homes = network.orderers.map((id) => ordererHome(network.home, id));
  const urls = network.orderers.map((id) => apiUrl(network, id));
  const run = (...args: string[]) => verbatim(args, { VERBATIM_HOME: network.home });
  const untilStatus = (isRight: (text: string) => boolean) =>
    until(async () => isRight((await run('status')).stdout));
  const requireLimit = async (limitBytes: number, load: Promise<unknown>): Promise<void> => {
    let peak = 0;
    const timer = setInterval(() => {
      peak = Math.max(peak, ...homes.map(sizeOf));
    }, 50);
    await load.finally(() => clearInterval(timer));
    await until(() => homes.every((home) => sizeOf(home) <= limitBytes));
    t.pass(`limit ${limitBytes}, and at most ${peak} bytes on the way`);
    await untilStatus((text) => !text.includes('keepGigabytes'));
  };
  for (const file of homes.map(settingsFile))
    writeFileSync(
      file,
      JSON.stringify({ ...readSettingsFile(file), ledger: { keepGigabytes: 0.05 } }),
    );
  await startOrderers(network);
  t.match(await run('network', 'settings', 'keepGigabytes=0.05'), {
    code: 2,
    stderr: '`verbatim network limit 0.05`',
  });
  t.match(await run('network', 'settings', 'pruning=allowed'), {
    code: 0,
    stdout: /16 blocks.*\n.*262144 bytes/,
  });
  await requireLimit(50e6, write(urls, 50_000, 80e6));
  await t.rejects(write(urls.slice(0, 1), 1e6, 1), /too-large/);
  t.match(await run('network', 'limit', '0.11'), { code: 0 });
  await requireLimit(110e6, write(urls, 1e6, 110e6));

  t.match(await run('network', 'channels', 'add', 'trade', '--writers', 'anyone'), {
    code: 0,
    stdout: /trade.*exceed.*`verbatim network limit 0.11`/,
  });
  await untilStatus((text) => text.includes('`verbatim network limit 0.11`'));
  t.match(
    readFileSync(logFileIn(homes[0]!), 'utf8'),
    /has settings .* `verbatim network limit 0.11`/,
  );
  t.match(await run('network', 'limit', '0.05'), { code: 2, stderr: 'at least 0.08 GB' });
  t.match(await run('network', 'limit', '0.11'), { code: 0 });
  const both = urls.flatMap((url) => [url, channelUrl(url, 'trade')]);
  await requireLimit(110e6, write(both, 260_000, 110e6));
  t.match(await run('network', 'settings', '--channel', 'trade', 'window=256'), {
    code: 0,
    stdout: '`verbatim network limit 0.11`',
  });
});
