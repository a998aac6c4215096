import t from 'tap';
import { readForm } from '../../../fabric/participation/multipart.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { encodeForm } from './form.ts';

const read = (type: string, body: Buffer | string) =>
  readForm(type, Buffer.from(body)).map(({ name, isFile, data }) => [name, isFile, `${data}`]);

t.test('multipart: files and values are read, with any bytes in them', async (t) => {
  const data = 'a\r\n--x\r\n--XY\r\n--X-\r\n\r\n\0\r';
  const { headers, body } = encodeForm(
    [
      { name: 'config-block', data, fileName: 'config.block' },
      { name: 'empty', data: '', fileName: 'a "b"'.replaceAll('"', '\\"') },
      { name: 'note', data: 'text' },
    ],
    'X',
  );
  t.strictSame(read(headers['Content-Type'], body), [
    ['config-block', true, data],
    ['empty', true, ''],
    ['note', false, 'text'],
  ]);
  t.strictSame(read('multipart/form-data; boundary="X"', body).length, 3, 'quoted boundary');
});

t.test('multipart: other correct forms are read', async (t) => {
  const type = 'multipart/form-data; charset=utf-8; Boundary=b';
  const header = 'content-disposition: form-data; filename=f; name=n';
  t.strictSame(read(type, `preamble\r\n--b  \r\n${header}\r\n\r\n1\r\n--b--\r\nend`), [
    ['n', true, '1'],
  ]);
  t.strictSame(read(type, `--b\r\n${header}\r\n\r\n--b--`), [['n', true, '']]);
  t.strictSame(read(type, '--b\r\n\r\n1\r\n--b--'), [['', false, '1']]);
  t.strictSame(read(type, '--b--'), []);
});

t.test('multipart: incomplete forms are errors', async (t) => {
  const { headers, body } = encodeForm([{ name: 'a', data: 'b', fileName: 'c' }]);
  const type = headers['Content-Type'];
  t.throws(() => read('multipart/form-data', body), { message: 'multipart: boundary is empty' });
  t.throws(() => read(type, ''), { message: 'multipart: NextPart: EOF' });
  t.throws(() => read(type, 'abc'), { message: 'multipart: NextPart: EOF' });
  t.throws(() => read(type, body.subarray(0, -5)), { message: /NextPart: unexpected EOF/ });
  t.throws(() => read('multipart/form-data; boundary=b', `--b\r\n${'x'.repeat(20_000)}`), {
    message: /headers .*too long/,
  });
  const many = encodeForm(Array(101).fill({ name: 'a', data: '' }));
  t.throws(() => read(type, many.body), { message: 'multipart: message too large' });
});

t.test('multipart: random bytes within a form end in parts or an error', async (t) => {
  const { headers, body } = encodeForm([{ name: 'a', data: 'bcd', fileName: 'e' }], 'f');
  const type = headers['Content-Type'];
  const random = new SeededRandom(1n, 'forms');
  let read = 0;
  for (let run = 0; run < 5_000; run++) {
    const changed = Buffer.from(body);
    changed[random.below(body.length)] = random.below(256);
    try {
      read += readForm(type, changed).length;
    } catch (error) {
      if (!(error as Error).message.startsWith('multipart: ')) throw error;
    }
  }
  t.ok(read > 0);
});
