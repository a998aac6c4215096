/** Which replica verifies a batch, and when others step in. */
import t from 'tap';
import { faultModelOf } from '../../ledger/fault-model.ts';
import type { Batch } from '../../orderer/payload/batch.ts';
import type { PayloadDependencies, PayloadOptions } from '../../orderer/payload/port.ts';
import { VerificationSchedule } from '../../orderer/payload/verification-schedule.ts';

/** All batches are of origin 0. This replica has taken `verificationMs` for batches of 2, 100 and 500 envelopes. */
function createSchedule({
  self = 2,
  n = 4,
  primary = 0,
  disconnected = -1,
  verificationMs = 1000,
} = {}) {
  let nowMs = 0;
  const options = { self, n, verify: 'weak-quorum', faultModel: faultModelOf('byzantine', n) };
  const schedule = new VerificationSchedule(
    options as PayloadOptions,
    {
      timers: { nowMs: () => nowMs },
      transport: { isConnected: (peer: number) => peer !== disconnected },
      port: { primary: () => primary },
    } as PayloadDependencies,
  );
  for (const count of [2, 100, 500]) {
    schedule.measure({ reference: { count } } as Batch, () => {
      nowMs += verificationMs;
      return new Uint8Array(count);
    });
  }
  function add(count: number): Batch {
    const batch = { reference: { origin: 0, count }, isConfig: false } as Batch;
    schedule.add(batch);
    return batch;
  }
  /** Returns the time after which the batch is due. */
  function waitFor(batch: Batch, attesters: number[] = []): number {
    const startMs = nowMs;
    while (!schedule.isDue(batch, attesters)) nowMs++;
    schedule.remove(batch);
    return nowMs - startMs;
  }
  return { schedule, add, waitFor, pass: (ms: number) => (nowMs += ms) };
}

t.test('verification schedule: the next connected replica verifies a batch at once', async (t) => {
  for (const options of [{ self: 1 }, { self: 2, disconnected: 1 }, { self: 2, n: 7 }]) {
    const { add, waitFor } = createSchedule(options);
    t.equal(waitFor(add(2)), 0);
  }
});

t.test(
  'verification schedule: a late verifier is passed over until it attests in time',
  async (t) => {
    const { schedule, add, waitFor, pass } = createSchedule();
    t.equal(waitFor(add(2)), 5);
    for (const attestationMs of [5, 4]) {
      const batch = add(2);
      t.equal(waitFor(batch), 0);
      pass(attestationMs);
      schedule.onAttestation(1, batch);
    }
    t.equal(waitFor(add(2)), 5);
  },
);

t.test(
  'verification schedule: a backlog there or here lengthens the wait, up to a second',
  async (t) => {
    const waitBehind = (count: number): number => {
      const { add, waitFor } = createSchedule();
      add(count);
      return waitFor(add(100));
    };
    t.strictSame([waitBehind(0), waitBehind(100), waitBehind(5000)], [54, 104, 1000]);
    const { schedule, add, waitFor } = createSchedule();
    const batch = add(100);
    const verification = schedule.measure(batch, async () => new Uint8Array(100));
    t.equal(waitFor(batch), 1000);
    await verification;
    const timely = add(100);
    schedule.onAttestation(1, timely);
    schedule.remove(timely);
    t.equal(waitFor(add(100)), 54);
  },
);

t.test('verification schedule: the primary waits only briefly after an attestation', async (t) => {
  const waitAs = (primary: number): number => {
    const { schedule, add, waitFor } = createSchedule({ self: 5, n: 7, primary });
    const batch = add(500);
    schedule.onAttestation(1, batch);
    return waitFor(batch, [1]);
  };
  t.strictSame([waitAs(5), waitAs(0)], [40, 508]);
});

t.test('verification schedule: 21 silent replicas are replaced in five waves', async (t) => {
  const waits = [21, 22, 23, 24, 25, 42].map((self) => {
    const { add, waitFor } = createSchedule({ self, n: 64 });
    return waitFor(add(2));
  });
  t.strictSame(waits, [0, 5, 10, 10, 15, 25]);
});

t.test(
  'verification schedule: a verifier may take six times as long as this replica',
  async (t) => {
    const waitFor = (count: number): number => {
      const replica = createSchedule({ verificationMs: 2 });
      return replica.waitFor(replica.add(count));
    };
    t.equal(waitFor(400), 4 + 6 * 2);
    t.equal(waitFor(200), 4, 'no batch of that size was verified here yet');
  },
);

t.test(
  'verification schedule: one quick verification shortens the wait only a little',
  async (t) => {
    const { schedule, add, waitFor } = createSchedule({ verificationMs: 16 });
    schedule.measure({ reference: { count: 500 } } as Batch, () => new Uint8Array(500));
    t.equal(waitFor(add(500)), 4 + 6 * 15);
  },
);
