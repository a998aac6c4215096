import t from 'tap';
import { type SealInputs, shouldSeal } from '../../orderer/admission/seal-rule.ts';

const underLoad: SealInputs = {
  isBatchFull: false,
  isBatchOld: false,
  expectsMore: false,
  isPublishing: false,
  isPoolFull: false,
  undecidedCount: 1,
  isPrimaryWaiting: false,
};
const isSealed = (inputs: Partial<SealInputs>): boolean => shouldSeal({ ...underLoad, ...inputs });

t.test('seal rule: behind an undecided batch, the open one waits until it is old', async (t) => {
  t.notOk(isSealed({}));
  t.ok(isSealed({ isBatchOld: true }));
  t.ok(isSealed({ undecidedCount: 0 }));
  t.ok(isSealed({ isPrimaryWaiting: true }), 'it joins the proposal of the undecided one');
});

t.test('seal rule: a batch waits for expected envelopes only while it can grow', async (t) => {
  const expecting = { expectsMore: true, undecidedCount: 0, isBatchOld: true };
  t.notOk(isSealed(expecting));
  t.ok(isSealed({ ...expecting, isBatchFull: true }));
  t.ok(isSealed({ ...expecting, isPoolFull: true }));
});

t.test(
  'seal rule: while a device signs the previous batch, only a full one is sealed',
  async (t) => {
    t.notOk(isSealed({ isPublishing: true, isBatchOld: true, isPrimaryWaiting: true }));
    t.ok(isSealed({ isPublishing: true, isBatchFull: true }));
  },
);
