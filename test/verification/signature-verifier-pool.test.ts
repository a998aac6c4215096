import { Worker } from 'node:worker_threads';
import t from 'tap';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import {
  encodeEnvelope,
  encodeList,
  encodePayload,
  headerTypes,
  serializedIdentity,
} from '../../ledger/envelope.ts';
import { SignatureCheck } from '../../orderer/verification/signature-check.ts';
import { SignatureVerifierPool } from '../../orderer/verification/signature-verifier-pool.ts';
import { keepBusyUntilThreadsAnswer } from '../support/verifier-load.ts';

const { signer } = generateSigner('ed25519');
const writer = serializedIdentity('ClientMSP', signer.publicKeyPem);
const rule = { channel: 'main', envelopeBytesMax: 2 ** 20, writers: [writer] };

function writeEnvelope(): Uint8Array {
  const payload = encodePayload({
    type: headerTypes.message,
    channel: 'main',
    timestampMs: 1,
    creator: writer,
    nonce: new Uint8Array(24),
    data: new Uint8Array(9),
  });
  return encodeEnvelope(payload, signer.sign(payload));
}

function createVerifiers(
  t: { teardown(callback: () => unknown): void },
  bytesMax: number,
  clock?: () => number,
  threadsMax = 1,
  onFatal = (error: Error): void => {
    throw error;
  },
): SignatureVerifierPool {
  const verifiers = new SignatureVerifierPool(
    { rule, rowsMax: 10, isPortable: true, threadsMax },
    bytesMax,
    onFatal,
    clock,
  );
  // Worker threads alone do not keep the process alive.
  const keepAlive = setInterval(() => {}, 1000);
  t.teardown(() => {
    clearInterval(keepAlive);
    return verifiers.close();
  });
  return verifiers;
}

t.test('signature verifiers: a light load is verified during the call', async (t) => {
  // Each request takes 5 ms.
  let nowMs = 0;
  const verifiers = createVerifiers(t, 2 ** 24, () => (nowMs += 5));
  const envelope = writeEnvelope();
  const forged = envelope.map((byte, at) => (at === envelope.length - 1 ? byte ^ 1 : byte));
  const results: string[] = [];
  const verify = async (count: number) => {
    for (let i = 0; i < count; i++)
      results.push(`${await verifiers.verify('clients', encodeList([envelope, forged]))}`);
  };
  await verify(50);
  const later = verifiers.verify('clients', encodeList([envelope, forged]));
  t.ok(later instanceof Promise, 'not after 250 ms in one second');
  results.push(`${await later}`);
  nowMs = 1000;
  await verify(1);
  t.equal(nowMs, 1010, 'in the next second the calling thread verifies again');
  t.strictSame(new Set(results), new Set(['1,0']));
});

t.test(
  'signature verifiers: a large request does not wait for the start of a thread',
  async (t) => {
    const messages = t.capture(Worker.prototype, 'postMessage', Worker.prototype.postMessage);
    const large = encodeList([writeEnvelope(), new Uint8Array(40_000)]);
    t.equal(`${await createVerifiers(t, 2 ** 24).verify('clients', large)}`, '1,0');
    t.equal(messages().length, 0);
  },
);

t.test('signature check: a long list takes many steps, with the same verdicts', async (t) => {
  const check = new SignatureCheck({ rule, rowsMax: 100, isPortable: false });
  const envelopes = Array.from({ length: 100 }, writeEnvelope);
  const forged = [0, 31, 32, 99];
  for (const row of forged) envelopes[row]![envelopes[row]!.length - 1]! ^= 1;
  const steps = check.verifyInSteps(encodeList(envelopes), undefined);
  for (let count = 0; count < 4; count++) t.notOk(steps.next().done);
  const expected = Uint8Array.from(envelopes.keys(), (row) => (forged.includes(row) ? 0 : 1));
  t.strictSame(steps.next(), { done: true, value: expected });
});

t.test('signature verifiers: a request that waits keeps the rule of its epoch', async (t) => {
  const verifiers = createVerifiers(t, 2 ** 24);
  const large = encodeList([writeEnvelope(), new Uint8Array(300_000)]);
  const earlier = [verifiers.verify(1, large), verifiers.verify(1, large)];
  verifiers.setRule({ ...rule, writers: [serializedIdentity('OtherMSP', signer.publicKeyPem)] });
  const results = await Promise.all([...earlier, verifiers.verify(1, large)]);
  t.strictSame(results.map(String), ['1,0', '1,0', '0,0']);
});

const list = (bytes: number): Uint8Array => encodeList([new Uint8Array(bytes)]);

t.test('signature verifiers: a source with many requests does not delay the others', async (t) => {
  const verifiers = createVerifiers(t, 2 ** 24);
  const completed: string[] = [];
  const verify = async (source: number | 'clients', bytes: number) => {
    if ((await verifiers.verify(source, list(bytes))) !== undefined) completed.push(`${source}`);
  };
  const flood = Array.from({ length: 100 }, () => verify(3, 100_000));
  const others = [verify('clients', 1000), verify(1, 100_000), verify('clients', 1000)];
  await Promise.all([...flood, ...others]);
  const last = Math.max(completed.lastIndexOf('clients'), completed.lastIndexOf('1'));
  t.ok(last < 10, completed.join(' '));
});

t.test('signature verifiers: a full queue rejects requests of its own source only', async (t) => {
  const verifiers = createVerifiers(t, 2 ** 20);
  t.ok(verifiers.verify(3, list(2 ** 21)), 'an empty queue accepts any size');
  t.notOk(verifiers.verify(3, list(1)));
  t.ok(verifiers.verify('clients', list(1)));
});

t.test('signature verifiers: a burst of small requests does not hold the thread', async (t) => {
  // Each request takes 2 ms.
  let nowMs = 0;
  const verifiers = createVerifiers(t, 2 ** 24, () => (nowMs += 2));
  const request = encodeList([writeEnvelope()]);
  const burst = Array.from({ length: 64 }, () => verifiers.verify(3, request));
  t.equal(nowMs, 3 * 2 * 2, 'three in this thread, each with two readings of the clock');
  t.strictSame(new Set((await Promise.all(burst)).map(String)), new Set(['1']));
  await verifiers.verify(3, request);
  t.equal(nowMs, 4 * 2 * 2, 'the next burst begins in this thread again');
});

t.test(
  'signature verifiers: several threads keep the order of the results, and follow a new rule',
  async (t) => {
    const verifiers = createVerifiers(t, 2 ** 24, undefined, 3);
    // Too large for the calling thread.
    const list = encodeList([writeEnvelope(), new Uint8Array(40_000)]);
    const numbers = [...Array(12).keys()];
    await keepBusyUntilThreadsAnswer(3, () =>
      Promise.all(numbers.map(() => verifiers.verify('clients', list))),
    );
    for (const verdicts of ['1,0', '0,0']) {
      const results: string[] = [];
      await Promise.all(
        numbers.map(async (number) =>
          results.push(`${number}: ${await verifiers.verify('clients', list)}`),
        ),
      );
      t.strictSame(
        results,
        numbers.map((number) => `${number}: ${verdicts}`),
      );
      verifiers.setRule({ ...rule, writers: [] });
    }
  },
);

t.test('signature verifiers: of many writers, only the keys in use are read', async (t) => {
  const verifiers = createVerifiers(t, 2 ** 24, () => 0);
  const others = Array.from({ length: 1_000 }, (_, index) =>
    serializedIdentity(`Org${index}`, signer.publicKeyPem),
  );
  verifiers.setRule({ ...rule, writers: [...others, writer] });
  const reads = t.capture(fastestCrypto, 'publicKey', fastestCrypto.publicKey);
  t.equal(`${verifiers.verify('clients', encodeList([writeEnvelope(), writeEnvelope()]))}`, '1,1');
  t.equal(reads().length, 1);
});

t.test(
  'signature verifiers: the work of a failed verifier is repeated twice at most',
  async (t) => {
    let onFatal: (error: Error) => void = t.threw;
    const verifiers = createVerifiers(t, 2 ** 24, undefined, 3, (error) => onFatal(error));
    const large = encodeList([writeEnvelope(), new Uint8Array(40_000)]);
    await keepBusyUntilThreadsAnswer(3, () =>
      Promise.all([1, 2, 3].map(() => verifiers.verify('clients', large))),
    );
    const warnings = t.capture(process, 'emitWarning');
    const crash = (worker: Worker) => worker.emit('error', new Error('crashed'));
    const faults: ((worker: Worker) => unknown)[] = [crash, (worker) => worker.terminate()];
    const { postMessage } = Worker.prototype;
    t.capture(Worker.prototype, 'postMessage', function (this: Worker, message: object, moved: []) {
      const fault = 'request' in message && faults.shift();
      if (!fault) return postMessage.call(this, message, moved);
      structuredClone(message, { transfer: moved });
      queueMicrotask(() => fault(this));
    });
    const result = verifiers.verify('clients', large);
    verifiers.setRule({ ...rule, channel: 'other' });
    t.equal(`${await result}`, '1,0', 'under the rule of its first attempt');
    t.equal(`${await verifiers.verify('clients', large)}`, '0,0');
    t.match(warnings()[0]?.args, [/^verifier thread failed/]);
    // The last thread crashes, and then the calling thread fails twice.
    faults.push(crash);
    const attempts = t.capture(SignatureCheck.prototype, 'verifyInSteps', () => {
      throw new Error('failed here, too');
    });
    const failure = new Promise((resolve) => {
      onFatal = resolve;
    });
    void verifiers.verify('clients', large);
    t.match(await failure, { message: 'failed here, too' });
    t.equal(attempts().length, 2);
  },
);
