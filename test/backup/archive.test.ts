/** The reader of backups, on changed copies of the test vector. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { Failure } from '../../base/failure.ts';
import { ArchiveReader, ArchiveWriter, type Contents } from '../../cli/backup/archive.ts';
import { readChannel, readSmallFiles } from '../../cli/backup/restore.ts';
import { root } from '../support/sources.ts';

const vector = readFileSync(join(root, 'test/vectors/released/format-7.backup'));
t.capture(console, 'error');

function open(bytes: Buffer, chunkBytes = 1 << 16): ArchiveReader {
  async function* chunks() {
    for (let at = 0; at < bytes.length; at += chunkBytes) yield bytes.subarray(at, at + chunkBytes);
  }
  return new ArchiveReader('backup', chunks());
}

/** The message of the Failure; undefined if the backup is accepted. */
async function check(archive: ArchiveReader): Promise<string | undefined> {
  try {
    const contents = await archive.readContents();
    await readSmallFiles(archive, contents);
    for (const channel of contents.channels) await readChannel(archive, channel);
    await archive.finish();
    return undefined;
  } catch (error) {
    if (error instanceof Failure) return error.message;
    throw error;
  }
}

/** The vector with other contents or blocks, and a checksum that fits them. */
async function rewrite(
  change: (contents: Contents, blocks: Buffer[]) => Contents,
): Promise<Buffer> {
  const reader = open(vector);
  const contents = await reader.readContents();
  const files = await readSmallFiles(reader, contents);
  const blocks: Buffer[] = [];
  const readBlock = () => reader.read('block').catch(() => undefined);
  for (let block = await readBlock(); block; block = await readBlock()) blocks.push(block);
  const parts: Uint8Array[] = [];
  const writer = new ArchiveWriter(async (bytes) => void parts.push(bytes));
  await writer.add('contents', Buffer.from(JSON.stringify(change(contents, blocks))));
  for (const { bytes } of files) await writer.add('file', bytes);
  for (const block of blocks) await writer.add('block', block);
  await writer.finish();
  return Buffer.concat(parts);
}

t.test('archive: no changed, shortened or extended backup is accepted', async (t) => {
  t.equal(await check(open(vector, 7)), undefined);
  t.match(await check(open(Buffer.concat([vector, Buffer.of(0)]))), /other bytes follow/);
  const accepted: number[] = [];
  for (let run = 0, state = 1; run < 60; run++) {
    state = (state * 48_271) % 0x7fffffff;
    // Half of the changes are in the table of contents.
    const at = state % (run % 2 === 0 ? vector.length : 600);
    const changed = Buffer.from(vector);
    changed[at]! ^= 1 << (run % 8);
    for (const bytes of [changed, vector.subarray(0, at)])
      if ((await check(open(bytes))) === undefined) accepted.push(at);
  }
  t.strictSame(accepted, []);
});

t.test('archive: a fitting checksum does not make blocks or paths valid', async (t) => {
  t.strictSame(await rewrite((contents) => contents), vector, 'the writer still writes format 7');
  const without = (index: number) =>
    rewrite((contents, blocks) => {
      blocks.splice(index, 1);
      return contents;
    });
  t.match(await check(open(await without(1))), /is damaged: block \d+/, 'a kept block is missing');
  t.match(await check(open(await without(-2))), /expected block \d+, got block \d+/);
  for (const path of ['../key.pem', '/etc/passwd', 'a/../../b', '']) {
    const bytes = await rewrite((contents) => ({
      ...contents,
      files: contents.files.map(({ base }) => ({ base, path })),
    }));
    t.match(await check(open(bytes)), /contents is invalid/, path);
  }
});
