/** The exchange of steps between the command and an orderer. */
import t from 'tap';
import type { ScrubStepJson } from '../../api/formats/json-types.ts';
import { scrubChannel } from '../../orderer/scrub/scrub-channel.ts';
import { takeStepsInTurn } from '../../orderer/scrub/steps.ts';

const intact = (step: number, end = 2): ScrubStepJson => ({
  damage: [],
  blocks: 1,
  next: step + 1,
  end,
});

t.test('scrub steps: a long one is taken once, and others wait for it', async (t) => {
  t.capture(performance, 'now', () => 0);
  const ends: (() => void)[] = [];
  const take = takeStepsInTurn(
    (step) => new Promise((end) => ends.push(() => end(intact(step)))),
    1,
  );
  t.match([await take(0), await take(0), await take(1)], [{ next: 0 }, { next: 0 }, { next: 1 }]);
  t.equal(ends.length, 1);
  ends[0]!();
  t.strictSame(await take(0), intact(0));
  t.match(await take(0), { next: 0 }, 'a repetition reads the disk again');
  ends[1]!();
  await new Promise(setImmediate);
  t.capture(performance, 'now', () => 2);
  t.match(await take(0), { next: 0 }, 'and so does a later check');
});

t.test('scrub: damage counts as repaired only if a repetition has succeeded', async (t) => {
  const answers = [{ ...intact(0, 1), damage: [{ subject: 'tip', why: 'it is missing' }] }];
  const take = async () => answers.pop() ?? Promise.reject(new Error('the channel has stopped'));
  const messages: string[] = [];
  t.strictSame(await scrubChannel(take, (message) => messages.push(message), 0), {
    blocks: 1,
    damaged: 1,
  });
  t.strictSame(messages, ['tip: it is missing']);
});

t.test('scrub: ends although the chain grows, or the orderer goes backwards', async (t) => {
  t.match(await scrubChannel(async (step) => intact(step, 2 * step + 3), t.fail, 0), { blocks: 3 });
  await t.rejects(
    scrubChannel(async (step) => intact(-step, 9), t.fail, 0),
    /malformed/,
  );
});
