/**
 * The addon must neither hang nor crash when its process or worker ends, at any point of its life.
 * The steps are in test/support/device-lifetime.ts.
 */

import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Worker } from 'node:worker_threads';
import t from 'tap';
import { makeTempFolder } from '../support/temp-folder.ts';

const program = fileURLToPath(new URL('../support/device-lifetime.js', import.meta.url));
const exitSteps = ['opened', 'listening', 'connected', 'posted', 'in a burst', 'abandoned'];
const closeSteps = ['closed in a burst', 'closed with work posted'];

function run(provider: string, step: string): { status: number | null; stderr: string } {
  const folder = mkdtempSync(join(tmpdir(), 'verbatim-'));
  const arguments_ = ['--expose-gc', program, provider, step, folder];
  const { status, stderr } = spawnSync(process.execPath, arguments_, { encoding: 'utf8' });
  rmSync(folder, { recursive: true });
  return { status, stderr };
}

for (const provider of ['shm', 'tcp']) {
  t.test(`${provider}: a process can exit at any point`, async (t) => {
    for (const step of exitSteps)
      t.strictSame(run(provider, step), { status: 0, stderr: '' }, step);
  });

  t.test(`${provider}: closed devices do not keep their process alive`, async (t) => {
    for (const step of closeSteps)
      t.strictSame(run(provider, step), { status: 0, stderr: '' }, step);
  });

  t.test(
    `${provider}: an exception in a callback ends the process like any uncaught one`,
    async (t) => {
      const { status, stderr } = run(provider, 'thrown in a burst');
      t.equal(status, 1);
      t.match(stderr, /thrown by the callback/);
    },
  );

  t.test(`${provider}: a worker can exit at any point without ending its process`, async (t) => {
    for (const step of [...exitSteps, ...closeSteps]) {
      const [code] = await once(new Worker(program, { workerData: [provider, step] }), 'exit');
      t.equal(code, 0, step);
    }
  });

  t.test(`${provider}: a worker can be terminated while it is connected`, async (t) => {
    const worker = new Worker(program, { workerData: [provider, 'waits for ever'] });
    await once(worker, 'online');
    for (let turn = 0; turn < 20; turn += 1) await new Promise(setImmediate);
    t.equal(await worker.terminate(), 1);
  });
}

t.test('shm: a worker can be terminated during a call into the addon', async (t) => {
  for (let round = 0; round < 8; round += 1) {
    const worker = new Worker(program, { workerData: ['shm', 'reads forever'] });
    await once(worker, 'message');
    t.equal(await worker.terminate(), 1);
  }
});

t.test('device: a closed one is freed with its callbacks, also if a burst closes it', async (t) => {
  const script = `
    import { openDevice } from '${new URL('../../rdma-binding/index.js', import.meta.url)}';
    const references = [];
    const open = (callbacks) => {
      references.push(new WeakRef(callbacks));
      return openDevice('shm', callbacks);
    };
    await new Promise((resolve) => {
      open({}).close();
      const device = open({ onAccepted: () => device.close(), turn: () => resolve(gc()) });
      device.listen(process.argv[1]);
      device.connect(process.argv[1]);
    });
    for (let turn = 0; turn < 4; turn++) await new Promise(setImmediate).then(() => gc());
    process.stdout.write(references.filter((each) => each.deref()).length + ' alive');`;
  const socket = join(await makeTempFolder(t), 'socket');
  const arguments_ = ['--expose-gc', '--input-type=module', '-e', script, socket];
  const { status, stdout } = spawnSync(process.execPath, arguments_, { encoding: 'utf8' });
  t.strictSame({ status, stdout }, { status: 0, stdout: '0 alive' });
});
