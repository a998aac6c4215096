/** When replicas hold their COMMITs, over many sequences. The transcripts show single ones. */
import t from 'tap';
import type { Replica } from '../../orderer/consensus/pbft/state.ts';
import { isIdle } from '../../orderer/consensus/shared/progress.ts';
import { TranscriptPlayer } from './transcript-player.ts';

/** Replica 3 is the one that may be late. */
const others = [0, 1, 2];

function startCluster(settings = ''): TranscriptPlayer<Replica> {
  const player = new TranscriptPlayer<Replica>();
  player.run(`cluster fastPath=1 statusTicks=1000 ${settings}`.trim());
  return player;
}

/**
 * Orders one batch. If `isLate`, the PREPARE of replica 3 arrives after all other messages and after
 * up to `ticksMax` ticks. Returns the ticks that the decision took, and the records of COMMITs.
 */
function order(player: TranscriptPlayer<Replica>, sequence: number, isLate = false, ticksMax = 10) {
  const commands = [...(isLate ? ['drop all 3 → all'] : []), `ready all a/${sequence}`, 'settle'];
  const lines = commands.flatMap((command) => player.run(command));
  let ticks = 0;
  for (; player.coreOf(0).decided < sequence && ticks < ticksMax; ticks++) player.run('tick');
  player.run('heal');
  if (isLate) player.run(`send 3 → 0 1 2: prepare 0/${sequence} [a/${sequence}]`);
  player.run('settle');
  if (others.some((id) => player.coreOf(id).decided !== sequence))
    throw new Error(`${sequence} is not decided`);
  return { ticks, commits: lines.filter((line) => line.includes('persist prepared')).length };
}

const sequences = (count: number): number[] => Array.from({ length: count }, (_, i) => i + 1);

t.test('fast path: correct replicas commit only the first sequence and every 64th', async (t) => {
  const player = startCluster();
  const committed = sequences(130).filter((sequence) => order(player, sequence).commits > 0);
  t.strictSame(committed, [1, 64, 128]);
  t.equal(player.coreOf(0).fastPath.decisions, 130);
});

t.test('fast path: nothing waits for a replica that is always late', async (t) => {
  const player = startCluster();
  t.ok(sequences(40).every((sequence) => order(player, sequence, true).ticks === 0));
});

t.test('fast path: a race reveals a replica that is late by less than a tick', async (t) => {
  const player = startCluster();
  order(player, 1);
  const later = sequences(80).slice(1);
  const held = later.filter((sequence) => order(player, sequence, true, 0).commits === 0);
  t.strictSame(held, sequences(63).slice(1));
});

for (const ticksMax of [1, 2]) {
  t.test(
    `fast path: a replica that wins each race and delays each hold by ${ticksMax} ticks stops the holds`,
    async (t) => {
      const player = startCluster();
      const delayed = sequences(400).filter((sequence) => {
        const { isFaster, pausedTo } = player.coreOf(0).fastPath;
        const isHeld = isFaster && sequence > pausedTo && sequence % 64 !== 0;
        return order(player, sequence, isHeld, ticksMax).ticks > 0;
      });
      t.ok(delayed.length > 0 && delayed.length <= 12, `delayed: ${delayed}`);
    },
  );
}

t.test('fast path: holds resume within 128 sequences after a long time of delays', async (t) => {
  const player = startCluster();
  for (const sequence of sequences(600)) {
    const { isFaster, pausedTo } = player.coreOf(0).fastPath;
    order(player, sequence, isFaster && sequence > pausedTo && sequence % 64 !== 0, 2);
  }
  t.ok(player.coreOf(0).fastPath.pausedTo <= 600 + 128);
});

t.test('fast path: ticks that fall into a fifth of the holds cause no pause', async (t) => {
  const player = startCluster();
  for (const sequence of sequences(100)) order(player, sequence, sequence % 5 === 0, 1);
  t.equal(player.coreOf(0).fastPath.pausedTo, 0);
});

t.test('fast path: a replica that holds a COMMIT needs ticks, and none afterwards', async (t) => {
  const player = startCluster();
  order(player, 1);
  for (const command of ['drop all 3 → all', 'ready all a/2', 'settle']) player.run(command);
  t.notOk(isIdle(player.coreOf(0)));
  for (const command of ['heal', 'send 3 → 0: prepare 0/2 [a/2]', 'settle']) player.run(command);
  for (const peer of player.coreOf(0).peers) peer.status = undefined;
  t.ok(isIdle(player.coreOf(0)));
});

t.test('fast path: the status of a replica that was idle asks for no COMMIT', async (t) => {
  const player = startCluster('statusTicks=1');
  order(player, 1);
  const commands = ['tick 3', 'drop prepare 3 → all', 'ready all a/2', 'settle', 'tick'];
  const lines = commands.flatMap((command) => player.run(command));
  t.strictSame(
    lines.filter((line) => line.includes('commit')),
    [],
  );
});
