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

// Unless a test says otherwise, the process seems to need many cores, so that workers can help.
let busyMicroseconds = 0;
process.cpuUsage = () => {
  busyMicroseconds += 1e12;
  return { user: busyMicroseconds, system: 0 };
};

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
    { rule, rowsMax: 2000, isPortable: true, threadsMax },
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

/** A list of envelopes of which some are forged, and its verdicts. */
function writeMixedList(count: number) {
  const forged = [0, 31, 32, 70, count - 1];
  const envelopes = Array.from({ length: count }, writeEnvelope);
  for (const row of forged) envelopes[row]![envelopes[row]!.length - 1]! ^= 1;
  const expected = Uint8Array.from(envelopes.keys(), (row) => (forged.includes(row) ? 0 : 1));
  return { bytes: encodeList(envelopes), expected };
}

t.test('signature check: a long list takes steps, and another check can finish it', async (t) => {
  const { bytes, expected } = writeMixedList(100);
  const createCheck = () => new SignatureCheck({ rule, rowsMax: 100, isPortable: false });
  for (const firstSteps of [0, 1, 2, 3]) {
    const request = { bytes, lengths: undefined };
    const first = createCheck().verifyInSteps(request);
    for (let step = 0; step < firstSteps; step++) t.notOk(first.next().done);
    const second = createCheck().verifyInSteps(structuredClone(request));
    for (let step = firstSteps; step < 3; step++) t.notOk(second.next().done);
    t.strictSame(second.next(), { done: true, value: expected }, 'four steps in all');
  }
});

t.test('signature verifiers: long lists go to a worker only if it can help', async (t) => {
  let nowMs = 0;
  let cpuMs = 0;
  t.capture(process, 'cpuUsage', () => ({ user: 400 * cpuMs, system: 600 * cpuMs }));
  const verifiers = createVerifiers(t, 2 ** 24, () => nowMs);
  const { bytes, expected } = writeMixedList(200);
  async function isVerifiedAtOnce(coreShare: number, list = bytes): Promise<boolean> {
    nowMs += 2000;
    cpuMs += 2000 * coreShare;
    const result = verifiers.verify('clients', list);
    t.strictSame((await result)?.subarray(0, 199), expected.subarray(0, 199));
    return result instanceof Uint8Array;
  }
  t.ok(await isVerifiedAtOnce(0.7));
  t.notOk(await isVerifiedAtOnce(0.8), 'the process needs a whole core');
  t.ok(await isVerifiedAtOnce(0.1), 'the load has fallen');
  const withEmptyItems = Buffer.concat([bytes, encodeList(Array(900).fill(new Uint8Array(1)))]);
  t.notOk(await isVerifiedAtOnce(0.1, withEmptyItems), 'too many envelopes');
  t.notOk(await isVerifiedAtOnce(0.1, Buffer.concat([bytes, list(2 ** 19)])), 'too many bytes');
});

t.test('signature verifiers: a slow list is finished later, and is not overtaken', async (t) => {
  // Each step takes 3 ms.
  let nowMs = 1000;
  t.capture(process, 'cpuUsage', () => ({ user: 0, system: 0 }));
  const verifiers = createVerifiers(t, 2 ** 24, () => (nowMs += 3));
  const { bytes, expected } = writeMixedList(200);
  const checks = t.capture(
    SignatureCheck.prototype,
    'verifyInSteps',
    SignatureCheck.prototype.verifyInSteps,
  );
  const slow = verifiers.verify(3, bytes);
  t.equal(checks()[0]?.args[0].verdicts?.length, 64, 'two steps exceed the time of a burst');
  bytes.fill(0);
  await Promise.resolve();
  const next = verifiers.verify(3, encodeList([writeEnvelope()]));
  t.ok(next instanceof Promise, 'a later request of this source waits');
  t.ok(verifiers.verify(1, encodeList([writeEnvelope()])) instanceof Uint8Array, 'others do not');
  t.strictSame(await Promise.race([next, slow]), expected);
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

t.test('signature verifiers: a flood does not delay the others within one core', async (t) => {
  // Each request takes 3 ms.
  let nowMs = 1000;
  t.capture(process, 'cpuUsage', () => ({ user: 0, system: 0 }));
  const verifiers = createVerifiers(t, 2 ** 24, () => (nowMs += 3));
  const flood = Array.from({ length: 100 }, () => verifiers.verify(3, list(100_000)));
  t.equal(flood.filter((result) => result instanceof Uint8Array).length, 2, 'during the call');
  let queuedResults = 0;
  for (const result of flood)
    if (result instanceof Promise) void result.then(() => queuedResults++);
  await verifiers.verify('clients', list(100_000));
  t.ok(queuedResults < 10, `${queuedResults} of the flood came first`);
  await Promise.all(flood);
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
  t.equal(burst.filter((result) => result instanceof Uint8Array).length, 3, 'in this thread');
  t.strictSame(new Set((await Promise.all(burst)).map(String)), new Set(['1']));
  t.ok(
    verifiers.verify(3, request) instanceof Uint8Array,
    'the next burst begins in this thread again',
  );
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
