/** The steps of the liar in a run without lies, and those among them at which it is worth lying. */
import { counterCalls, counterCallsFrom } from '../adversary/counter-calls.ts';
import { textOf } from '../adversary/fields.ts';
import { MessageMemory } from '../adversary/message-memory.ts';
import type { Message } from '../adversary/wire-codec.ts';
import type { Step } from './liar.ts';
import { forge, type Lie } from './lie.ts';
import type { Scene, World } from './situations.ts';

export type Recording = {
  readonly scene: Scene;
  readonly steps: readonly Step[];
  /** The steps that do not repeat an earlier message, as the status of an idle orderer does. */
  readonly newSteps: readonly number[];
  /** The first of them in each millisecond. A message that is added at one of the others arrives at about the same time. */
  readonly additionSteps: readonly number[];
  /** Those of them at which the liar sends, and the end. Nobody notices a silence before the next of these. */
  readonly silenceSteps: readonly number[];
  readonly strides: readonly number[];
  /** Messages that the liar can send although no step has their kind. */
  readonly otherMessages: readonly Message[];
};

export function recordingOf({ liar, strides, blankMessages }: World, scene: Scene): Recording {
  const steps = [...liar.steps];
  const firstOfEach = (indexes: readonly number[], keyOf: (step: Step) => unknown): number[] => {
    const keys = new Set<unknown>();
    return indexes.filter((index) => keys.size < keys.add(keyOf(steps[index]!)).size);
  };
  const newSteps = firstOfEach([...steps.keys()], ({ direction, kind, peers, message }) =>
    textOf([direction, kind, peers, { ...message.fields, clock: 0 }]),
  );
  const kinds = new Set(steps.map(({ kind }) => kind));
  return {
    scene,
    steps,
    newSteps,
    additionSteps: firstOfEach(newSteps, ({ atMs }) => Math.floor(atMs)),
    silenceSteps: [...newSteps.filter((index) => steps[index]!.direction === 'sent'), steps.length],
    strides,
    otherMessages: [
      ...steps.flatMap(({ message }) => counterCallsFrom(message.fields ?? {})),
      ...blankMessages.filter(({ kind }) => !kinds.has(kind)),
    ],
  };
}

/** True if the forgery of this lie would be malformed, or the same as the message that it changes. */
export function isVoid(lie: Lie, { steps, strides }: Recording): boolean {
  if (!('change' in lie)) return false;
  const { kind = '', change } = lie;
  const step = steps[lie.step]!;
  const memory = new MessageMemory();
  for (const { kind, message } of steps.slice(0, lie.step + 1)) memory.add(kind, message);
  const original = { kind, fields: lie.manner === 'adds' ? lie.fields : step.message.fields! };
  const forgery = forge(original, change, { memory, strides });
  // To encode a call is to make it.
  if (forgery === undefined || kind in counterCalls) return forgery === undefined;
  const encoded = step.encode(forgery);
  if (encoded === undefined || change === undefined) return encoded === undefined;
  return textOf(encoded) === textOf(step.encode({ ...original, signsAgain: false }));
}
