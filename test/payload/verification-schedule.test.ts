/** Which replica verifies a batch, and when others step in. */
import t from 'tap';
import { faultModelOf } from '../../ledger/fault-model.ts';
import type { Batch } from '../../orderer/payload/batch.ts';
import type { PayloadDependencies, PayloadOptions } from '../../orderer/payload/port.ts';
import { VerificationSchedule } from '../../orderer/payload/verification-schedule.ts';

/** All batches are of origin 0. */
function createSchedule({ self = 2, n = 4, primary = 0, disconnected = -1 } = {}) {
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
  return { schedule, add, waitFor };
}

t.test('verification schedule: the next connected replica verifies a batch at once', async (t) => {
  for (const options of [{ self: 1 }, { self: 2, disconnected: 1 }, { self: 2, n: 7 }]) {
    const { add, waitFor } = createSchedule(options);
    t.equal(waitFor(add(2)), 0);
  }
});

t.test(
  'verification schedule: a late verifier is passed over until it attests again',
  async (t) => {
    const { schedule, add, waitFor } = createSchedule();
    t.equal(waitFor(add(2)), 5);
    t.equal(waitFor(add(2)), 0);
    schedule.onAttestation(1, 3, undefined);
    t.equal(waitFor(add(2)), 0, 'an attestation for another origin does not count');
    schedule.onAttestation(1, 0, undefined);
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
    const end = schedule.beginVerification();
    t.equal(waitFor(add(100)), 1000);
    end();
    schedule.onAttestation(1, 0, undefined);
    t.equal(waitFor(add(100)), 54);
  },
);

t.test('verification schedule: the primary waits only briefly after an attestation', async (t) => {
  const waitAs = (primary: number): number => {
    const { schedule, add, waitFor } = createSchedule({ self: 5, n: 7, primary });
    const batch = add(500);
    schedule.onAttestation(1, 0, batch);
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
