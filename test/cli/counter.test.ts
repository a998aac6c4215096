import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { start } from '../counter/counter-process.ts';
import { verbatim } from '../networks/command-line.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

t.test('verbatim counter: creates, shows and renews a counter, running or not', async (t) => {
  const home = join(await makeTempFolder(t), 'counter');
  const counter = (words: string) =>
    verbatim(['counter', ...words.split(' ')], { VERBATIM_COUNTER_HOME: home });
  mkdirSync(home);
  const created = await counter('create');
  t.match(created, { code: 0, stdout: /^[0-9a-f]{64}:[0-9a-f]{48}\n$/ });
  const renewed = await counter('renew --channel main');
  t.equal(renewed.stdout.slice(0, 65), created.stdout.slice(0, 65));
  t.not(renewed.stdout, created.stdout);

  await start(t, '--home', home).started;
  const [shown, asked, refused, second] = await Promise.all(
    ['show', `show --channel main --socket ${home}/socket`, 'renew --channel main', 'run'].map(
      counter,
    ),
  );
  t.strictSame([shown, asked], [created, renewed]);
  t.match(refused, { code: 3, stderr: /^Another process/ });
  t.match(second, { code: 3, stderr: /another process uses/ });
});
