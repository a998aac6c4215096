import t from 'tap';
import { FrameReader } from '../../coordination/wire/frame-reader.ts';
import { encodeConnectRequest, parseConnectRequest } from '../../coordination/wire/handshake.ts';
import { isValidPath } from '../../coordination/wire/paths.ts';
import { JuteReader, JuteWriter } from '../../ledger/coordination/jute.ts';
import { SeededRandom } from '../support/seeded-random.ts';

t.test('jute: values are read as they were written, and each truncation is invalid', async (t) => {
  const values = [-1, -(2 ** 40), 2 ** 53 - 1, 'é€', null, '', '\xff\0', [1, -2]] as const;
  const writer = new JuteWriter(1).long(values[0]).long(values[1]).long(values[2]).text(values[3]);
  writer.blob(values[4]).blob(values[5]).blob(values[6]);
  const bytes = writer.list(values[7], (_, value) => writer.int(value)).finish();
  const readAll = (reader: JuteReader) => [
    ...[reader.long(), reader.long(), reader.long(), reader.text()],
    ...[reader.blob(), reader.blob(), reader.blob(), reader.list(() => reader.int())],
  ];
  t.strictSame(readAll(new JuteReader(bytes)), values);
  const accepted = [...bytes.keys()].filter((length) => {
    const reader = new JuteReader(bytes.subarray(0, length));
    return readAll(reader) && reader.isValid;
  });
  t.strictSame(accepted, []);
});

t.test(
  'frames: are the same however the bytes are split, and stay as they were returned',
  async (t) => {
    const random = new SeededRandom(1n, 'frames');
    const frames = Array.from({ length: 500 }, (_, i) =>
      Buffer.alloc(random.pick([0, 3, 90, 5_000]), i),
    );
    const stream = frames
      .reduce((writer, frame) => writer.buffer(frame), new JuteWriter())
      .finish();
    const reader = new FrameReader();
    const read: unknown[] = [];
    for (let at = 0; at < stream.length;) {
      const end = at + 1 + random.below(random.pick([4, 9_000]));
      reader.push(Buffer.from(stream.subarray(at, end)));
      at = end;
      for (let frame = reader.next(5_000); frame; frame = reader.next(5_000)) read.push(frame);
    }
    t.ok(
      read.length === frames.length && frames.every((frame, i) => frame.equals(read[i] as Buffer)),
    );
    reader.push(Buffer.of(0xff, 0xff, 0xff, 0xff));
    t.equal(reader.next(5_000), 'too-large');
  },
);

t.test('handshake: has 44 or 45 bytes, and no shorter form is accepted', async (t) => {
  const request = {
    lastZxid: 7,
    timeoutMs: 9,
    session: 2 ** 40,
    password: Buffer.alloc(16, 1),
    hasReadOnlyFlag: true,
  };
  const frame = encodeConnectRequest(request).subarray(4);
  t.strictSame(parseConnectRequest(frame), request);
  t.strictSame(
    [...frame.keys()].filter((length) => parseConnectRequest(frame.subarray(0, length))),
    [44],
  );
});

t.test("paths: follow ZooKeeper's rules", async (t) => {
  for (const path of ['/', '/a', '/a/.b', '/a/...', '/ä €']) t.ok(isValidPath(path), path);
  for (const path of [
    '',
    'a',
    '/a/',
    '//a',
    '/.',
    '/a/../b',
    '/\n',
    '/\x7f',
    '/😀',
    '/\ufffd',
    '/'.padEnd(9_000, 'a'),
  ])
    t.notOk(isValidPath(path), JSON.stringify(path.slice(0, 20)));
});
