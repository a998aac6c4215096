import { execFileSync } from 'node:child_process';
import { closeSync, constants, openSync, readFileSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { attempt } from '../../base/attempt.ts';
import { diskFolder } from '../../base/io/disk.ts';

const folder = diskFolder(t.testdir());
const page = (byte: number): Uint8Array => folder.allocateAligned(4096).fill(byte);
/** A direct write of this length is refused here, as one of 4 KiB is where pages have 64 KiB. */
const refusedBytes = 100;

function findSkipReason(): string | false {
  const flags = constants.O_CREAT | constants.O_WRONLY | constants.O_DIRECT;
  const file = attempt(() => openSync(join(folder.path, 'probe'), flags));
  if (file === undefined) return 'the file system has no O_DIRECT';
  const written = attempt(() => writeSync(file, page(0), 0, refusedBytes));
  closeSync(file);
  return written !== undefined && 'the file system accepts direct writes of any length';
}

const skip = findSkipReason();

for (const method of ['write', 'writeUrgently'] as const) {
  t.test(
    `disk: ${method} uses the page cache after a refused direct write`,
    { skip },
    async (t) => {
      writeFileSync(join(folder.path, method), '');
      const file = await folder.openDurable(method);
      const pieces = [page(1), page(2).subarray(0, refusedBytes), page(3)];
      let at = 0;
      for (const piece of pieces) {
        await file[method]!(at, piece);
        at += piece.length;
      }
      await file.close();
      t.ok(readFileSync(join(folder.path, method)).equals(Buffer.concat(pieces)));
    },
  );
}

t.test('disk: a write that ends early has the error of the system', async (t) => {
  const program = `
    process.on('SIGXFSZ', () => {});
    const { diskFolder } = await import(${JSON.stringify(import.meta.resolve('../../base/io/disk.js'))});
    const file = await diskFolder(process.argv[1]).open('limited', 'w+');
    await file.write(0, new Uint8Array(100), new Uint8Array(1 << 20)).catch(({ code }) => console.log(code));`;
  const command = 'ulimit -f 8 && exec "$0" --input-type=module -e "$1" "$2"';
  const output = execFileSync('sh', ['-c', command, process.execPath, program, folder.path]);
  t.equal(String(output), 'EFBIG\n');
});
