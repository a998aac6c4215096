/**
 * Takes a channel through the steps of its check (`orderer/scrub/`), in its folder or at its running orderer. A step
 * that finds damage is repeated, and only what a repetition no longer finds counts as repaired.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ScrubStepJson } from '../../api/formats/json-types.ts';
import type { Damage } from '../../ledger/store-interface.ts';
import type { TakeStep } from './steps.ts';

export type ScrubResult = {
  readonly blocks: number;
  /** Number of blocks and files that are still damaged at the end. */
  readonly damaged: number;
};

export type OnMessage = (message: string) => void;

/** The command waits this long for the next repair. An orderer may begin a new epoch only every 10 s. */
export const repairTimeoutMs = 20_000;
const pauseMs = { first: 20, longest: 1_000 } as const;
const blockRemedy =
  'if no other orderer has these blocks, restore a backup, or stop this orderer and move the folder "ledger" of the channel away';

export const describeDamage = ({ subject, why }: Damage): string => `${subject}: ${why}`;

/** `timeoutMs`: 0 for a stopped orderer, where a repair succeeds at once or not at all. */
export async function scrubChannel(
  take: TakeStep,
  onMessage: OnMessage,
  timeoutMs: number,
): Promise<ScrubResult> {
  let [blocks, damaged] = [0, 0];
  let hasDamagedBlocks = false;
  let waitMs = timeoutMs;
  for (let step = 0, end = 1; step < end;) {
    const first = await complete(take, step);
    const last = await awaitRepairs(() => complete(take, step), first, onMessage, waitMs);
    // Blocks that are ordered meanwhile are left out, or the check of a busy channel might never end.
    if (blocks === 0) end = last.end;
    // A lost file that no orderer can replace has the blocks of many steps.
    const isHopeless = last.blocks > 0 && last.damage.length >= last.blocks;
    waitMs = isHopeless ? timeoutMs / 20 : timeoutMs;
    blocks += last.blocks;
    damaged += last.damage.length;
    hasDamagedBlocks ||= last.blocks > 0 && last.damage.length > 0;
    step = last.next;
  }
  if (hasDamagedBlocks && timeoutMs > 0) onMessage(blockRemedy);
  return { blocks, damaged };
}

/** Asks again while the step is under way. */
async function complete(take: TakeStep, step: number): Promise<ScrubStepJson> {
  for (; ; await sleep(pauseMs.first)) {
    const result = await take(step);
    const { damage, blocks, next, end } = result;
    const isValid = Array.isArray(damage) && [blocks, next, end].every(Number.isSafeInteger);
    if (!isValid || next < step) throw new Error('its answer is malformed');
    if (next > step) return result;
  }
}

async function awaitRepairs(
  repeat: () => Promise<ScrubStepJson>,
  first: ScrubStepJson,
  onMessage: OnMessage,
  timeoutMs: number,
): Promise<ScrubStepJson> {
  const reported = new Set(first.damage.map(describeDamage));
  for (const message of reported) onMessage(message);
  let [last, fewest] = [first, first.damage.length];
  let deadlineMs = performance.now() + timeoutMs;
  for (let attempt = 0; last.damage.some(({ needsOperator }) => !needsOperator); attempt++) {
    if (attempt > 0 && performance.now() >= deadlineMs) break;
    await sleep(Math.min(timeoutMs, pauseMs.longest, pauseMs.first * 2 ** attempt));
    // A channel does not answer while it is opened again.
    last = await repeat().catch(() => last);
    if (last.damage.length < fewest)
      [fewest, deadlineMs] = [last.damage.length, performance.now() + timeoutMs];
  }
  const left = new Set(last.damage.map(({ subject }) => subject));
  for (const { subject } of first.damage)
    if (!left.has(subject)) onMessage(`${subject} was repaired`);
  for (const message of last.damage.map(describeDamage))
    if (!reported.has(message)) onMessage(message);
  return last;
}
