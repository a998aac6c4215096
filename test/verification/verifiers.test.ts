import { once } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import t, { type Test } from 'tap';
import { budget } from '../../base/limits/budget.ts';
import {
  freeVerifierPlacesOf,
  takeVerifierPlace,
} from '../../orderer/verification/verifier-places.ts';
import { Verifiers } from '../../orderer/verification/verifiers.ts';

const moduleOf = (name: string): string =>
  JSON.stringify(import.meta.resolve(`../../orderer/verification/${name}.js`));
const answeringProgram = `import { serveAsVerifier } from ${moduleOf('verifier-thread')};
  serveAsVerifier(function* () { return 'in a thread'; }, () => []);`;
const neverStartingProgram = 'setInterval(() => {}, 1000);';

/** A request is a number of steps, of which each takes a millisecond on the clock of this test. */
function createVerifiers(t: Test, program: string) {
  let nowMs = 0;
  t.capture(performance, 'now', () => nowMs);
  const verifiers = new Verifiers<number, string>({
    createWork: () =>
      function* (steps) {
        for (let step = 0; step < steps; step++) yield void nowMs++;
        return 'here';
      },
    module: new URL(`data:text/javascript,${encodeURIComponent(program)}`),
    idleTimeoutMs: 600_000,
  });
  // Worker threads alone do not keep the process alive.
  const keepAlive = setInterval(() => {}, 1000);
  t.teardown(() => verifiers.close().then(() => clearInterval(keepAlive)));
  const verify = (steps: number) =>
    new Promise<string>((resolve, reject) =>
      verifiers.select(1).request(steps, [], { weight: 1, resolve, reject }),
    );
  return { verifiers, verify, now: () => nowMs, pause: (ms: number) => (nowMs += ms) };
}

t.test('verifiers: a light load starts no thread, however long it lasts', async (t) => {
  const { verifiers, verify, pause } = createVerifiers(t, answeringProgram);
  for (let count = 0; count < 20; count++) {
    await verify(50);
    pause(500);
  }
  t.equal(verifiers.threadCount, 0);
});

t.test('verifiers: a long request lets other events of the calling thread in', async (t) => {
  const { verify, now } = createVerifiers(t, answeringProgram);
  const result = verify(50);
  await nextTurn();
  t.equal(now(), 2);
  t.equal(await result, 'here');
});

t.test('verifiers: no request waits for a thread that is starting', async (t) => {
  const { verifiers, verify } = createVerifiers(t, neverStartingProgram);
  for (let count = 0; count < 3; count++) t.equal(await verify(200), 'here');
  t.equal(verifiers.threadCount, 1);
});

t.test('verifiers: a thread that cannot start fails no request, and causes no loop', async (t) => {
  const warnings = t.capture(process, 'emitWarning');
  const { verifiers, verify } = createVerifiers(t, 'throw new Error("no memory");');
  await verify(200);
  t.equal(await verify(200), 'here');
  while (verifiers.threadCount > 0) await nextTurn();
  t.equal(await verify(200), 'here');
  t.equal(verifiers.threadCount, 0);
  t.match(warnings(), [{ args: [/no memory/] }]);
});

t.test('verifiers: all threads of a process share one bound', async (t) => {
  const greedyProgram = `import(${moduleOf('verifier-places')}).then(({ takeVerifierPlace }) => {
    while (takeVerifierPlace(${budget.verifierThreads}));
    require('node:worker_threads').parentPort.postMessage('taken');
  })`;
  const other = new Worker(greedyProgram, { eval: true });
  const { threadId } = other;
  await once(other, 'exit');
  const { verifiers, verify } = createVerifiers(t, answeringProgram);
  for (let count = 0; count < 3; count++) t.equal(await verify(200), 'here');
  t.equal(verifiers.threadCount, 0);

  freeVerifierPlacesOf(threadId);
  while ((await verify(1)) !== 'in a thread');
  await verifiers.close();
  await nextTurn();
  const frees = Array.from(
    { length: 20 },
    () => takeVerifierPlace(budget.verifierThreads) ?? [],
  ).flat();
  t.equal(frees.length, budget.verifierThreads, 'each thread of this file has returned its place');
  for (const free of frees) free();
});
