/** Makes a worker thread of this process hang, by means of Node's inspector. No port is opened. */
import { once } from 'node:events';
import { Session } from 'node:inspector/promises';
import { BroadcastChannel, type Worker } from 'node:worker_threads';

/** Resolves when the thread is in a loop that never returns to its event loop. */
export async function hangThread({ threadId }: Worker): Promise<void> {
  const hanging = new BroadcastChannel('hanging');
  // The loop sleeps, so that it takes no core from other tests.
  const expression = `
    if (process.getBuiltinModule('worker_threads').threadId === ${threadId})
      setImmediate(() => {
        new BroadcastChannel('hanging').postMessage('');
        for (;;) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
      });`;
  const message = JSON.stringify({ id: 1, method: 'Runtime.evaluate', params: { expression } });
  const session = new Session();
  session.connect();
  session.on('NodeWorker.attachedToWorker', ({ params: { sessionId } }) =>
    session.post('NodeWorker.sendMessageToWorker', { sessionId, message }),
  );
  await Promise.all([
    once(hanging, 'message'),
    session.post('NodeWorker.enable', { waitForDebuggerOnStart: false }),
  ]);
  session.disconnect();
  hanging.close();
}
