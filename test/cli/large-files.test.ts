/** Files that are too large, or have no end, in the place of data, keys, tokens, certificates and receipts. */
import { execFileSync, spawn } from 'node:child_process';
import { truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { readInputs } from '../../cli/client/envelopes.ts';
import { dataBytesMax } from '../../cli/client/lines.ts';
import { receiptBytesMax, SavedFiles } from '../../cli/client/saved-files.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { readStoredFile } from '../../orderer/files/stored-file.ts';
import { readCertificates, readToken } from '../../orderer/files/tls-files.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const folder = await makeTempFolder(t);
const [small, huge, pipe] = ['small', 'huge', 'pipe'].map((name) => join(folder, name)) as [
  string,
  string,
  string,
];
writeFileSync(small, 'a\n');
writeFileSync(huge, 'a\nb');
truncateSync(huge, 400_000_000);
execFileSync('mkfifo', [pipe]);

t.test(
  'input: data that no envelope can hold is refused before any file is submitted',
  async (t) => {
    const refusalOf = (subject: string) => ({
      kind: 'rejected',
      message: new RegExp(
        `^No channel accepts ${subject}, because it has more than ${dataBytesMax} `,
      ),
    });
    await t.rejects(readInputs([small, huge]).next(), refusalOf(huge));
    await t.rejects(readInputs(['/dev/zero']).next(), refusalOf('/dev/zero'));
    const lines = readInputs([huge], { lines: true });
    await lines.next();
    await t.rejects(lines.next(), refusalOf(`line 2 of ${huge}`));
  },
);

t.test('files: each kind has a bound, also without an end', async (t) => {
  const bounds = [
    [readToken, 8 << 10],
    [readCertificates, 4 << 20],
    [loadIdentity, 4 << 20],
  ] as const;
  for (const file of [huge, '/dev/zero'])
    for (const [read, bytesMax] of bounds)
      t.throws(() => read(file), {
        message: `${file} is too large: it may have ${bytesMax} bytes`,
      });
  t.throws(() => readStoredFile(huge), /is too large/);
  await t.rejects(new SavedFiles().readText(['receipt'], huge, receiptBytesMax), {
    message: `${huge} is too large for a receipt`,
  });
});

t.test('files: a pipe is read to its end, and one without a writer is empty', async (t) => {
  t.throws(() => readToken(pipe), { message: `${pipe} is empty` });
  const writer = spawn('sh', ['-c', 'echo; { printf vbt_; sleep 0.1; echo a; } > "$0"', pipe]);
  await new Promise((resolve) => writer.stdout.once('data', resolve));
  t.equal(readToken(pipe), 'vbt_a');
});
