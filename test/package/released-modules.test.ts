import t from 'tap';
import * as client from '../../client/client.ts';
import * as library from '../../package/node.ts';

t.test('library: loads from the paths that earlier manuals named', async (t) => {
  for (const [path, current] of [
    ['../../api/client/client.js', client],
    ['../../api/package/node.js', library],
  ] as const) {
    const released = await import(path);
    t.equal(released.Client, client.Client, path);
    t.strictSame(Object.keys(released), Object.keys(current));
  }
});
