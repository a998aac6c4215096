/**
 * Divides the check of a channel into numbered steps: first one for each row of `channel-files.ts`, and then the
 * blocks. The command counts the steps, so a check goes on after the channel was opened again, and ends when the
 * command does.
 */
import type { ScrubStepJson } from '../../api/formats/json-types.ts';
import { sleep } from '../../base/waits.ts';
import type { Damage } from '../../ledger/store-interface.ts';
import { type CheckedChannel, channelFiles } from './channel-files.ts';

export type TakeStep = (step: number) => Promise<ScrubStepJson>;

type BegunStep = {
  readonly step: number;
  readonly result: Promise<ScrubStepJson>;
  readonly ended: Promise<void>;
  endedAtMs?: number;
};

const blocksPerStep = 256;
/** Proxies and clients give up on a request that takes much longer. */
const answerMsMax = 5_000;

export async function takeStep(channel: CheckedChannel, step: number): Promise<ScrubStepJson> {
  const { store } = channel;
  const stepOfBlock = (number: number): number => channelFiles.length + number;
  const end = stepOfBlock(store.height);
  const files = channelFiles[step];
  if (files !== undefined)
    return { damage: await files.check(channel), blocks: 0, next: step + 1, end };
  const damage: Damage[] = [];
  let next = Math.max(end, step + 1);
  const onBlock = (number: number, why: string | undefined): void => {
    if (why !== undefined) damage.push({ subject: `block ${number}`, why });
    next = stepOfBlock(number + 1);
  };
  const { blocks } = await store.scrub(onBlock, step - stepOfBlock(0), blocksPerStep);
  return { damage, blocks, next, end };
}

/**
 * Takes one step at a time, however many clients ask. If the requested one has not ended in time, the answer names
 * it as the next, and the client's next request waits for the same result.
 */
export function takeStepsInTurn(take: TakeStep, waitMs = answerMsMax): TakeStep {
  let current: BegunStep | undefined;
  return async (step) => {
    // A result that no client has fetched says nothing about a later check.
    if (performance.now() - (current?.endedAtMs ?? Number.NaN) > waitMs) current = undefined;
    current ??= begin(take, step);
    const awaited = current;
    const waiting = new AbortController();
    await Promise.race([awaited.ended, sleep(waitMs, waiting.signal)]);
    waiting.abort();
    if (awaited.step !== step || awaited.endedAtMs === undefined)
      return { damage: [], blocks: 0, next: step, end: step + 1 };
    if (current === awaited) current = undefined;
    return awaited.result;
  };
}

function begin(take: TakeStep, step: number): BegunStep {
  const result = take(step);
  const onEnd = (): void => {
    begun.endedAtMs = performance.now();
  };
  const begun: BegunStep = { step, result, ended: result.then(onEnd, onEnd) };
  return begun;
}
