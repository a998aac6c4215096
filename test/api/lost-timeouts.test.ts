/** A request to a silent orderer ends at its time limit, even if garbage is collected while it waits. */
import { getEventListeners, once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import t, { type Test } from 'tap';
import { anySignal, withTimeout } from '../../base/signals.ts';
import { RemoteChain } from '../../client/transport/remote-chain.ts';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

/** Far above the limit of the request. It ends the test if that limit was lost. */
const hangUpMs = 15_000;

/** An orderer that responds to nothing. Garbage is collected at each request. */
async function startSilentOrderer(t: Test) {
  const orderer = { url: '', hasHungUp: false };
  const server = createServer(() => collectGarbage());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  orderer.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const hangUp = (): void => {
    orderer.hasHungUp = true;
    server.close().closeAllConnections();
  };
  const timer = setTimeout(hangUp, hangUpMs);
  t.teardown(() => {
    clearTimeout(timer);
    hangUp();
  });
  return orderer;
}

t.test('time limits: an orderer gives up a request to another one', async (t) => {
  const orderer = await startSilentOrderer(t);
  await t.rejects(new RemoteChain(orderer.url, 'main').confirmedHeight(), /has not confirmed/);
  t.notOk(orderer.hasHungUp);
});

t.test('time limits: a combined signal keeps a timeout that nothing else refers to', async (t) => {
  const { signal: other } = new AbortController();
  const signal = anySignal(anySignal(other, AbortSignal.timeout(50)), other);
  await setImmediate();
  collectGarbage();
  // Timers fire in the order of their times.
  await sleep(100);
  t.equal(signal.reason?.name, 'TimeoutError');
});

t.test('time limits: a request leaves nothing in the signal that closes its source', async (t) => {
  const { signal: closed } = new AbortController();
  t.equal(await withTimeout(closed, 60_000, async () => 'answered'), 'answered');
  const silent = (signal: AbortSignal) => once(signal, 'abort').then(() => signal.throwIfAborted());
  await t.rejects(withTimeout(closed, 1, silent), /not responded/);
  t.strictSame(getEventListeners(closed, 'abort'), []);
});
