import t from 'tap';
import { sealReason } from '../../orderer/admission/own-batches.ts';

const limits = { batchEnvelopesMax: 3, sealTicks: 2, paceTicks: 4 };

t.test('own batches: the open batch is sealed when it is full, idle or old', async (t) => {
  const open = (count: number, ageTicks = 0) => ({ count, ageTicks });
  t.equal(sealReason(open(0, 9), 0, limits), 'wait', 'an empty batch');
  t.equal(sealReason(open(3), 1, limits), 'full');
  t.equal(sealReason(open(1), 0, limits), 'idle', 'no own batch is undecided');
  t.equal(sealReason(open(1), 1, limits), 'wait');
  t.equal(sealReason(open(1, 2), 1, limits), 'age');
});

t.test('own batches: a large batch waits for the pace interval', async (t) => {
  const roomy = { ...limits, batchEnvelopesMax: 2_500 };
  t.equal(sealReason({ count: 499, ageTicks: 2 }, 1, roomy), 'age');
  t.equal(sealReason({ count: 500, ageTicks: 3 }, 1, roomy), 'wait');
  t.equal(sealReason({ count: 500, ageTicks: 4 }, 1, roomy), 'age');
  t.equal(sealReason({ count: 500, ageTicks: 0 }, 0, roomy), 'idle');
  t.equal(sealReason({ count: 500, ageTicks: 1 }, 1, { ...roomy, paceTicks: 1 }), 'wait');
});
