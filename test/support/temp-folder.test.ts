/** The helper that gives tests their temporary folders. */
import { existsSync } from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { makeTempFolder } from './temp-folder.ts';

t.test('temp folder: outlives a teardown that was registered before it', async (t) => {
  let folder = '';
  let existsInTeardown = false;
  await t.test('a test that has started a process first', async (t) => {
    t.teardown(async () => {
      await setImmediate();
      existsInTeardown = existsSync(folder);
    });
    folder = await makeTempFolder(t);
  });
  t.ok(existsInTeardown);
  t.notOk(existsSync(folder), 'it is removed after the test');
});
