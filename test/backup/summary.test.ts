import { Readable } from 'node:stream';
import t from 'tap';
import { toHex } from '../../base/text.ts';
import { ArchiveReader, ArchiveWriter } from '../../cli/backup/archive.ts';
import { writeSummary } from '../../cli/backup/pruned-channel.ts';
import { readChannel } from '../../cli/backup/restore.ts';
import type { Summary } from '../../orderer/pruning/summary.ts';
import { createChain, draftOf, sign } from '../pruning/signed-summary.ts';

t.test('summary: that of a backup is verified, and its lack is reported', async (t) => {
  t.capture(console, 'error');
  const long = createChain(100);
  async function restore(kept: Summary | undefined) {
    const { channel: name, hash } = long.config;
    const channel = {
      name,
      genesis: toHex(hash),
      oldest: 18,
      height: 40,
      summaryBytes: kept?.bytes.length ?? 0,
    };
    const contents = {
      kind: 'rest',
      orderer: 'o',
      time: new Date(0),
      ledgerFolder: '',
      files: [],
      channels: [channel],
    };
    const parts: Buffer[] = [];
    const writer = new ArchiveWriter(async (bytes) => void parts.push(Buffer.from(bytes)));
    await writer.add('contents', Buffer.from(JSON.stringify(contents)));
    if (kept !== undefined) await writeSummary(writer, kept);
    for (const block of long.blocks.toSpliced(1, 17)) await writer.add('block', block);
    await writer.finish();
    const reader = new ArchiveReader('backup', Readable.from(parts));
    const { summary, gaps } = await readChannel(reader, (await reader.readContents()).channels[0]!);
    return [summary?.height, gaps.filter(({ text }) => /no intact summary/.test(text)).length];
  }
  t.strictSame(await restore(sign(long, await draftOf(long, 20))), [20, 0]);
  t.strictSame(await restore(undefined), [undefined, 1]);
  const other = createChain();
  await t.rejects(restore(sign(other, await draftOf(other, 20))), /another chain/);
  await t.rejects(restore(sign(long, await draftOf(long, 18))), /summary .* is invalid/);
});
