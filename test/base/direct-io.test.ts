import { randomBytes } from 'node:crypto';
import { closeSync, constants, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { readUncached } from '../../base/io/direct-io.ts';

const content = randomBytes((3 << 20) + 123);
const path = join(t.testdir(), 'file');
writeFileSync(path, content);
const descriptor = openSync(path, 'r');
t.teardown(() => closeSync(descriptor));

function findSkipReason(): string | false {
  try {
    closeSync(openSync(`/proc/self/fd/${descriptor}`, constants.O_DIRECT));
    return false;
  } catch {
    return 'the file system has no O_DIRECT';
  }
}

const skip = findSkipReason();
const read = (at: number, length: number) => readUncached(descriptor, at, new Uint8Array(length));

t.test('uncached reads: return the bytes at any offset', { skip }, async (t) => {
  for (const length of [256 << 10, 300_001, 2 << 20]) {
    for (const at of [0, 1, 4095, 4096, 4097, content.length - length]) {
      const bytes = await read(at, length);
      t.ok(bytes && content.subarray(at, at + length).equals(bytes), `${length} bytes at ${at}`);
    }
  }
});

t.test('uncached reads: leave all other cases to an ordinary read', { skip }, async (t) => {
  t.equal(await read(0, 4096), undefined, 'a small read');
  t.equal(await read(0, (2 << 20) + 1), undefined, 'a large one');
  t.equal(await read(content.length - 300_000, 300_001), undefined, 'past the end');
  t.equal(await readUncached(2 ** 30, 0, new Uint8Array(300_000)), undefined, 'an error');
  const [first, second] = await Promise.all([read(0, 300_000), read(1, 300_000)]);
  t.ok(first && content.subarray(0, 300_000).equals(first));
  t.equal(second, undefined, 'while another one is under way');
});
