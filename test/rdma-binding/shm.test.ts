/**
 * The provider `shm`: sealed memory segments and socket files. The suites for all providers are in
 * provider-shm.test.ts.
 */

import { spawn, spawnSync } from 'node:child_process';
import {
  closeSync,
  existsSync,
  ftruncateSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { createRecordingDevice } from '../conformance/provider.ts';
import { connectDevices } from '../support/recording-device.ts';
import { socketPaths } from '../support/socket-paths.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const makeAddress = socketPaths();
const bytes = 8192;

const isZombie = (pid: number): boolean =>
  readFileSync(`/proc/${pid}/stat`, 'latin1').includes(') Z');

/** The descriptors of shared memory that this process has open. */
function openSegments(): number[] {
  return readdirSync('/proc/self/fd')
    .map(Number)
    .filter((fd) => {
      try {
        return readlinkSync(`/proc/self/fd/${fd}`).startsWith('/memfd:verbatim');
      } catch {
        return false; // the descriptor of the folder that is being listed
      }
    });
}

t.test('shm: a peer can neither truncate nor grow a segment (X13)', async (t) => {
  const address = makeAddress();
  const [owner, initiator] = [createRecordingDevice(t, 'shm'), createRecordingDevice(t, 'shm')];
  owner.device.listen(address);
  const ends = await connectDevices(owner, initiator, address, ({ device }, peer) =>
    device.grant(peer, bytes, 'write'),
  );
  const descriptors = openSegments();
  t.equal(descriptors.length, 4, 'two segments, each held by two devices');
  for (const fd of descriptors) {
    for (const size of [0, 4096, 1 << 20])
      t.throws(() => ftruncateSync(fd, size), { code: 'EPERM' });
  }
  // Punching a hole is allowed: it has the effect of writing zeroes.
  for (const fd of descriptors) {
    const punch = ['-p', '-o', '0', '-l', '12288', `/proc/${process.pid}/fd/${fd}`];
    t.equal(spawnSync('fallocate', punch).status, 0);
  }
  t.ok(Buffer.alloc(bytes).equals(owner.device.inspect(ends.owner.peer, ends.owner.ours)));
});

t.test(
  'shm: a peer cannot write a segment granted for reading, by any descriptor (X14)',
  async (t) => {
    const address = makeAddress();
    const [owner, initiator] = [createRecordingDevice(t, 'shm'), createRecordingDevice(t, 'shm')];
    owner.device.listen(address);
    const ends = await connectDevices(owner, initiator, address, ({ device }, peer) =>
      device.grant(peer, bytes, 'read'),
    );
    for (const fd of openSegments()) {
      t.throws(() => writeSync(fd, 'x', 0), { code: 'EPERM' });
      const reopened = openSync(`/proc/self/fd/${fd}`, 'r+');
      t.throws(() => writeSync(reopened, 'x', 0), { code: 'EPERM' });
      closeSync(reopened);
    }
    t.ok(Buffer.alloc(bytes).equals(owner.device.inspect(ends.owner.peer, ends.owner.ours)));
  },
);

t.test('shm: a closed device leaves no descriptor and no socket file', async (t) => {
  const address = makeAddress();
  const [owner, initiator] = [createRecordingDevice(t, 'shm'), createRecordingDevice(t, 'shm')];
  owner.device.listen(address);
  await connectDevices(owner, initiator, address, ({ device }, peer) =>
    device.grant(peer, bytes, 'write'),
  );
  t.ok(existsSync(address));
  owner.device.close();
  initiator.device.close();
  t.strictSame(openSegments(), []);
  t.notOk(existsSync(address));
});

t.test(
  'shm: listen replaces the socket file of a killed process, but no other file (X14)',
  async (t) => {
    const [address, file] = [makeAddress(), makeAddress()];
    const addon = new URL('../../rdma-binding/index.js', import.meta.url).href;
    const script = `const { openDevice } = await import('${addon}');
    openDevice('shm', {}).listen('${address}');
    process.kill(process.pid, 'SIGKILL');`;
    spawnSync(process.execPath, ['--input-type=module', '-e', script]);
    t.ok(existsSync(address), 'the socket file still exists');
    const { device } = createRecordingDevice(t, 'shm');
    device.listen(address);
    writeFileSync(file, 'precious');
    t.throws(() => createRecordingDevice(t, 'shm').device.listen(file), { code: 'RDMA_IN_USE' });
  },
);

t.test('shm: a device whose socket file was replaced does not remove the new one', async (t) => {
  const address = makeAddress();
  const [first, second] = [createRecordingDevice(t, 'shm'), createRecordingDevice(t, 'shm')];
  first.device.listen(address);
  t.ok(first.device.heartbeat());
  rmSync(address);
  second.device.listen(address);
  t.notOk(first.device.heartbeat(), 'no peer can connect to it');
  first.device.close();
  t.ok(existsSync(address));
});

t.test('shm: the socket is accessible to its user and group, whatever the umask', async (t) => {
  const address = makeAddress();
  const before = process.umask(0);
  createRecordingDevice(t, 'shm').device.listen(address);
  process.umask(before);
  t.equal(statSync(address).mode & 0o777, 0o660);
});

t.test(
  'shm: the last messages of a killed process arrive before its disconnect (X18)',
  async (t) => {
    const [address, file] = [makeAddress(), makeAddress()];
    const owner = createRecordingDevice(t, 'shm');
    const { device } = owner;
    device.listen(address);
    const program = fileURLToPath(new URL('../support/crashing-peer.js', import.meta.url));
    const stdio = ['ignore', 'pipe', 'inherit'] as const;
    const dyingProcess = spawn(process.execPath, [program, address, file], { stdio: [...stdio] });
    await owner.until(() => owner.messages.length === 1);
    const peer = owner.acceptedPeers[0]!;
    device.grant(peer, bytes, 'read');
    // The event loop must poll the socket again, or its event would come first below.
    for (let turn = 0; turn < 3; turn += 1) await new Promise(setImmediate);
    for (const text of ['go', 'unread']) device.send(peer, Buffer.from(text));
    // The first send after the disconnect consumes the socket's error.
    dyingProcess.stdout!.once('data', () => device.send(peer, Buffer.from('too late')));
    while (!existsSync(file));
    dyingProcess.kill('SIGKILL');
    // The socket is closed when the last thread has ended.
    const threads = (): string[] => readdirSync(`/proc/${dyingProcess.pid}/task`);
    while (threads().length > 1 || !isZombie(dyingProcess.pid!));
    t.equal(await owner.waitForDisconnect(peer), 'hangUp');
  },
);

t.test('shm: a socket may be in a folder whose path leaves no room for its name', async (t) => {
  const folder = join(await makeTempFolder(t), 'x'.repeat(200));
  const [listener, dialer] = [createRecordingDevice(t, 'shm'), createRecordingDevice(t, 'shm')];
  listener.device.listen(join(folder, 'socket'));
  t.strictSame(readdirSync(folder), ['socket']);
  t.not(dialer.device.connect(join(folder, 'socket')), 0);
});

t.test('shm: listen rejects an invalid socket path with the reason', async (t) => {
  const { device } = createRecordingDevice(t, 'shm');
  t.throws(() => device.listen(`/tmp/${'x'.repeat(103)}`), /1 to 107 bytes/);
  t.throws(() => device.listen(''), /1 to 107 bytes/);
  t.throws(() => device.listen('/nowhere/at/all.sock'), /No such file or directory/);
  t.equal(device.connect('/nowhere/at/all.sock'), 0);
});
