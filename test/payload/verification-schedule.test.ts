import t from 'tap';
import { VerificationSchedule } from '../../orderer/payload/verification-schedule.ts';

const allConnected = (_replica: number): boolean => true;
const scheduleFor = (self: number, isConnected = allConnected) =>
  new VerificationSchedule({ self, n: 4, verifierCount: 1 }, isConnected);

t.test('verification schedule: the next connected replica verifies a batch at once', async (t) => {
  const dueAtOnce = (isConnected: typeof allConnected) =>
    [0, 1, 2].filter((self) => scheduleFor(self, isConnected).isDueAtOnce(3));
  t.strictSame(dueAtOnce(allConnected), [0]);
  t.strictSame(
    dueAtOnce((replica) => replica !== 0),
    [0, 1],
    'replica 0 is not connected',
  );
});

t.test('verification schedule: a silent replica is replaced sooner than a slow one', async (t) => {
  const schedule = scheduleFor(1);
  const ageWhenDue = (): number => {
    let age = 0;
    while (!schedule.isDue(3, [], age)) age++;
    return age;
  };
  const fallbackAge = ageWhenDue();
  schedule.onAttestation(0, 3, 5);
  t.ok(ageWhenDue() > 5 * fallbackAge, 'replica 0 attested another batch');
  t.equal(ageWhenDue(), fallbackAge, 'replica 0 did not attest this one in time');
  schedule.onAttestation(0, 3, 5);
  for (let tick = 0; tick < 100; tick++) schedule.tick();
  t.equal(ageWhenDue(), fallbackAge, 'replica 0 has attested nothing for 100 ticks');
  schedule.onAttestation(0, 0, 5);
  t.equal(ageWhenDue(), fallbackAge, 'attestations of own batches do not count');
  t.notOk(scheduleFor(2).isDue(3, [], fallbackAge), 'replica 2 waits for replica 1');
});

t.test('verification schedule: 21 silent replicas are replaced in five waves', async (t) => {
  const [n, verifierCount] = [64, 21];
  const others = [...Array(n).keys()].slice(1 + verifierCount);
  const schedules = others.map(
    (self) => new VerificationSchedule({ self, n, verifierCount }, allConnected),
  );
  for (const schedule of schedules)
    for (const active of others) schedule.onAttestation(active, 0, 1);
  let [attesters, age] = [[] as number[], 0];
  while (attesters.length < verifierCount) {
    age++;
    attesters = others.filter((_, index) => schedules[index]!.isDue(0, attesters, age));
  }
  t.strictSame({ age, attesters: attesters.length }, { age: 50, attesters: 31 });
});
