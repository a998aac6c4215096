import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import t from 'tap';
import { toHex } from '../../base/text.ts';
import {
  createEnvelopeSigner,
  groupEnvelopes,
  type InputOptions,
  readInputs,
} from '../../cli/client/envelopes.ts';
import { fileFailure } from '../../cli/terminal/file-errors.ts';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import {
  computeEnvelopeId,
  parseEnvelope,
  parseHeaders,
  parseSerializedIdentity,
} from '../../ledger/envelope.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

const readAll = async (files: readonly string[], options: InputOptions = {}) =>
  (await collect(readInputs(files, options))).map(({ data }) => data);

t.test('envelopes: signed by their creator, with a new nonce each', async (t) => {
  const key = join(await makeTempFolder(t), 'key.pem');
  const { signer, privateKeyPem } = generateSigner('p256');
  writeFileSync(key, privateKeyPem, { mode: 0o600 });
  const make = createEnvelopeSigner({ key, msp: 'Org1', channel: 'main' });
  const data = Buffer.from('hello');
  const bytes = make(data);
  const { payload, signature } = parseEnvelope(bytes)!;
  const headers = parseHeaders(payload)!;
  t.equal(headers.channel, 'main');
  t.strictSame(Buffer.from(headers.data), data);
  const creator = parseSerializedIdentity(headers.creator)!;
  t.equal(creator.mspId, 'Org1');
  t.equal(Buffer.from(creator.idBytes).toString(), signer.publicKeyPem);
  t.ok(nodeCrypto.publicKey(creator.idBytes)?.verify(payload, signature));
  const ids = [bytes, make(data)].map((envelope) =>
    toHex(computeEnvelopeId(nodeCrypto.sha256, envelope)),
  );
  t.not(ids[0], ids[1]);
  const signWithMissingKey = async () =>
    createEnvelopeSigner({ key: `${key}.not`, msp: 'Org1', channel: 'main' });
  t.match(await signWithMissingKey().catch(fileFailure), {
    name: 'Failure',
    exitCode: 3,
    message: /is missing/,
  });
});

t.test('input: a file is one transaction, or one per line', async (t) => {
  const file = join(await makeTempFolder(t), 'data');
  writeFileSync(file, 'one\ntwo\r\n\nthree');
  const read = async (options: InputOptions) => (await readAll([file], options)).map(String);
  t.strictSame(await read({}), ['one\ntwo\r\n\nthree']);
  t.strictSame(await read({ lines: true }), ['one', 'two', 'three']);
  t.strictSame(await read({ lines: true, allowEmpty: true }), ['one', 'two', '', 'three']);
});

t.test('input: a line keeps its bytes, without line ends and byte order mark', async (t) => {
  const file = join(await makeTempFolder(t), 'data');
  const read = async () => (await readAll([file], { lines: true })).map(String);
  writeFileSync(file, '\uFEFFa\u2028b\r\n\r\nc\rd\r\n\r\n');
  t.strictSame(await read(), ['a\u2028b', 'c\rd']);
  const long = 'x'.repeat(200_000);
  writeFileSync(file, `\n${long}\r\n${long}`);
  t.strictSame(await read(), [long, long]);
  writeFileSync(file, Buffer.from([0xe9, 0x0a]));
  t.strictSame(await readAll([file], { lines: true }), [Buffer.from([0xe9])]);
  writeFileSync(file, Buffer.from('\uFEFFa\n', 'utf16le'));
  await t.rejects(read(), { name: 'Failure', message: /UTF-16 text.*iconv/ });
});

t.test('input: gives the lines that were meant, or names the cause', async (t) => {
  const file = join(await makeTempFolder(t), 'data');
  const read = async (content: string | Buffer) => {
    writeFileSync(file, content);
    return (await readAll([file], { lines: true })).map(String);
  };
  for (const text of [
    '\uFEFFa\n\uFEFFb\n',
    'a\n  \t\n\u00a0\nb\n ',
    'a\r\r\nb\r\r\n',
    'a\r\nb\r\n\x1a',
  ])
    t.strictSame(await read(text), ['a', 'b'], JSON.stringify(text));
  for (const line of [' a ', 'a\0b', '{"a":\r"\uFEFF"}']) t.strictSame(await read(line), [line]);
  const refused: [string | Buffer, RegExp][] = [
    ['a\rb\r', /carriage return/],
    ['a\rb\n', /carriage return/],
    ['{"a":1}\uFEFF{"b":2}\n', /Line 1 .* byte order mark inside/],
    [gzipSync('a\n'), /compressed/],
    ['BZh61AY&SY\n', /bzcat/],
    [Buffer.from('28b52ffd0458110000610a55c8cc1e', 'hex'), /zstdcat/],
    ['{\\rtf1\\ansi\na\\\nb}', /rich text/],
    [Buffer.from('fffe0000610000000a000000', 'hex'), /UTF-32/],
  ];
  for (const text of ['a', 'a\nb\n', 'a\r\nb', '\n', '日本\n語\n']) {
    const littleEndian = Buffer.from(text, 'utf16le');
    refused.push([littleEndian, /UTF-16/], [Buffer.from(littleEndian).swap16(), /UTF-16/]);
  }
  for (const [content, message] of refused) {
    writeFileSync(file, content);
    await t.rejects(readInputs([file], { lines: true }).next(), { exitCode: 2, message });
  }
});

t.test('input: without data, no transaction is created unless asked for', async (t) => {
  const folder = await makeTempFolder(t);
  const [empty, full] = [join(folder, 'empty'), join(folder, 'full')];
  writeFileSync(empty, '');
  writeFileSync(full, 'x');
  await t.rejects(collect(readInputs([empty])), { name: 'Failure', message: /--allow-empty/ });
  t.equal((await collect(readInputs([empty], { allowEmpty: true }))).length, 1);
  t.strictSame((await readAll([empty, full])).map(String), ['x']);
  t.strictSame(await collect(readInputs([empty], { lines: true })), []);
  const inputs = readInputs([full, join(folder, 'missing')]);
  await t.rejects(inputs.next(), { code: 'ENOENT' }, 'before the first file is submitted');
});

t.test('envelopes: grouped into requests by number and size, in order', async (t) => {
  const sizes = async (items: readonly Uint8Array[]) => {
    async function* each() {
      yield* items.map((envelope) => ({ envelope }));
    }
    return (await collect(groupEnvelopes(each(), { isEager: false }))).map((group) => group.length);
  };
  const small = new Uint8Array(1);
  const large = new Uint8Array(5 << 20);
  t.strictSame(await sizes([]), []);
  t.strictSame(await sizes(Array.from({ length: 2_001 }, () => small)), [1_000, 1_000, 1]);
  t.strictSame(await sizes([small, large, large, small]), [2, 2]);
  t.strictSame(
    await sizes([new Uint8Array(9 << 20), small]),
    [1, 1],
    'an oversized envelope is alone in its group',
  );
});

t.test(
  'envelopes: only one group is read ahead, and an error follows what came before it',
  async (t) => {
    let count = 0;
    async function* each() {
      while (++count <= 3_500) yield { envelope: new Uint8Array(1) };
      throw new Error('the input has failed');
    }
    const groups = groupEnvelopes(each(), { isEager: true });
    const sizes = [(await groups.next()).value?.length];
    for (let turn = 0; turn < 10; turn++) await nextTurn();
    t.equal(count, 2_001);
    const readRest = async () => {
      for await (const { length } of groups) sizes.push(length);
    };
    await t.rejects(readRest(), /the input has failed/);
    t.equal(
      sizes.reduce((sum, size) => sum + size),
      3_500,
    );
  },
);
