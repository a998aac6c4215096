/** The native addon in Node: invalid arguments, worker threads, and a missing or broken addon. */
import { once } from 'node:events';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import t from 'tap';
import { allocateColumns } from '../../../ledger/bulk/bulk.ts';
import { createP256Tables } from '../../../native/crypto.ts';
import { envelope, native, reference, rule } from './fixtures.ts';

t.test('native addon: throws on arguments of the wrong type', async (t) => {
  const scanner = native.scanner(rule);
  const into = allocateColumns(1);
  const table = native.envelopeIdTable(4);
  const wrong = [undefined, null, 'text', 5, {}, [], new Uint16Array(4), new ArrayBuffer(4)];
  for (const value of wrong as unknown as Uint8Array[]) {
    t.throws(() => scanner.scanList(value, into), TypeError);
    t.throws(() => scanner.scanBatch(value, value, into), TypeError);
    t.throws(() => table.find(value), TypeError);
    t.throws(() => native.sha256(value), TypeError);
  }
  t.throws(() => scanner.scanList(envelope({}), { ...into, rowsMax: 2 }), RangeError);
  t.throws(
    () => scanner.scanList(envelope({}), { ...into, envelopeId: Uint8Array.of(1) }),
    RangeError,
  );
  t.throws(
    () => Object.create(table).size,
    { message: 'Invalid argument' },
    'an object that is not a table',
  );
  t.throws(
    () => native.assemble([], reference.envelopeIdTable(1), 1, (size) => new Uint8Array(size)),
    TypeError,
  );
});

t.test('native addon: works in worker threads, which may be terminated at any time', async (t) => {
  const script = `
    const { parentPort, workerData } = require('node:worker_threads');
    import(workerData).then(({ nativeBulk }) => {
      const table = nativeBulk().envelopeIdTable(1000);
      parentPort.postMessage(table.add(new Uint8Array(32), 0, 1, 0, 0));
      setInterval(() => table.size, 1000);
    });`;
  const workerData = new URL('../../../ledger/bulk/native.js', import.meta.url).href;
  const workers = [1, 2, 3].map(() => new Worker(script, { eval: true, workerData }));
  const answers = await Promise.all(workers.map((worker) => once(worker, 'message')));
  t.strictSame(answers, [[1], [1], [1]]);
  await Promise.all(workers.map((worker) => worker.terminate()));
  t.equal(native.envelopeIdTable(4).size, 0, 'the main thread is not affected');
});

/** Imports a copy of `native.js`, which finds its addon by the `package.json` in `directory`. */
function importCopy(directory: string) {
  for (const folder of ['base', 'ledger', 'native'])
    cpSync(join(import.meta.dirname, '../../..', folder), join(directory, folder), {
      recursive: true,
    });
  return import(join(directory, 'ledger/bulk/native.js'));
}

t.test('native addon: returns the reason if it cannot be loaded', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'verbatim-bulk-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const imports = { '#native': './native.node' };
  writeFileSync(join(directory, 'package.json'), JSON.stringify({ type: 'module', imports }));
  const { nativeBulk } = await importCopy(directory);
  t.match(nativeBulk(), /cannot be loaded: .*native\.node/);
  writeFileSync(join(directory, 'native.node'), 'no addon');
  t.match(nativeBulk(), /cannot be loaded: .*native\.node/);
});

t.test('native addon: has no P-256 tables where OpenSSL has none', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'verbatim-bulk-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const imports = { '#native': './addon.cjs' };
  writeFileSync(join(directory, 'package.json'), JSON.stringify({ type: 'module', imports }));
  writeFileSync(join(directory, 'addon.cjs'), 'exports.Scanner = class {};');
  const { nativeBulk } = await importCopy(directory);
  t.equal(nativeBulk().name, 'native');
  t.equal((await import(join(directory, 'native/crypto.js'))).createP256Tables, undefined);
  t.ok(createP256Tables);
});
