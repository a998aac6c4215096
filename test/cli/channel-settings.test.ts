/** The manual explains every channel setting, and the help leads there. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { parseSettings } from '../../cli/commands/settings.ts';
import { defaultSettings } from '../../ledger/config/settings.ts';
import { verbatim } from '../networks/command-line.ts';
import { root } from '../support/sources.ts';

t.test('channel settings: one table has each with its default and its meaning', async (t) => {
  const page = readFileSync(join(root, 'docs/settings.md'), 'utf8');
  const [section = ''] = /(?<=^## Channel settings\n)(?:(?!^## ).)*/ms.exec(page) ?? [];
  const rows = [...section.matchAll(/^\| `(\w+)` \| `?([\w-]+).*? \| .+ \| .{20,} \|$/gm)];
  t.strictSame(
    rows.map(([, name, value]) => `${name}=${value}`).sort(),
    Object.entries(defaultSettings)
      .map(([name, value]) => `${name}=${value}`)
      .sort(),
  );
});

t.test('channel settings: the help and the error for an unknown one name the table', async (t) => {
  const place = /"Channel settings" in docs\/settings\.md/;
  t.match((await verbatim(['network', 'settings', '--help'], {})).stdout, place);
  t.throws(() => parseSettings(['windows=1']), place);
});
