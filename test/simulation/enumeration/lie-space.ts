/**
 * Derives all runs with one lie from the steps that the liar took in runs without any: each manner of lie, with each
 * message and field, at each step, to each set of peers, once or for good, and with silence from each later step.
 * No kind of message is named here, so a new one gets its lies as soon as it has a codec.
 *
 * The runs form five families, which `--family` selects:
 *
 *     events     there is no lie, and the step of the benign fault varies
 *     slowdowns  a message is withheld, delayed or dripped
 *     habits     the same with all messages of a kind, in the whole run
 *     changes    one field of a message is changed, and the message is signed again
 *     additions  a message of an earlier or later step is sent too, as it is or changed
 *
 * A run is skipped if its forgery is malformed, or if the cores ignore it. The numbers of the runs hold for one seed
 * and one version of the code.
 */
import { listChanges } from '../adversary/changes.ts';
import { fieldsOf, textOf } from '../adversary/fields.ts';
import type { Message } from '../adversary/wire-codec.ts';
import { servedKinds } from '../public-chain.ts';
import { findFirstSteps, type LiarPlan, type Step } from './liar.ts';
import { type Act, type FieldChange, type Lie, type Silence, unforgeableValuesOf } from './lie.ts';
import type { Recording } from './recording.ts';
import { othersOf } from './situations.ts';
import { map, oneOf, product, type Space, subsetsOf, union } from './space.ts';

export type Plan = LiarPlan & { readonly recording: Recording; readonly eventStep?: number };

/** A message of a recording, and the step from which the liar can send it. */
type Source = Message & { readonly recording: Recording; readonly step: number };
type SourceStep = Source & Pick<Step, 'direction' | 'peers'>;

/** When and to whom a lie is told, and when the liar falls silent after it. */
type Occasion = Pick<Lie, 'step' | 'peers' | 'isLasting'> & Pick<Plan, 'recording' | 'silence'>;

/** Below the view timeout, and below the timeouts of requests. */
const delaysMs = [35, 2500];

function groupsOf<T>(items: readonly T[], keyOf: (item: T) => unknown): T[][] {
  const groups = new Map<unknown, T[]>();
  for (const item of items) {
    const key = keyOf(item);
    if (groups.has(key)) groups.get(key)!.push(item);
    else groups.set(key, [item]);
  }
  return [...groups.values()];
}

/** The rare kinds are those that the situation is about, so the rarest third gets half of the turns. */
function byKind<S extends Source>(sources: readonly S[], plansOf: (ofKind: S[]) => Space<Plan>) {
  const kinds = groupsOf(sources, ({ kind }) => kind).sort((a, b) => a.length - b.length);
  const rareCount = Math.ceil(kinds.length / 3);
  const halves = [kinds.slice(0, rareCount), kinds.slice(rareCount)];
  return union(halves.map((some) => union(some.map(plansOf))));
}

/** Never, as soon as possible from this step on, or later. */
export function silencesFrom(
  first: number,
  { silenceSteps }: Recording,
): Space<Silence | undefined> {
  const steps = silenceSteps.filter((step) => step >= first);
  const at = union([oneOf(steps.slice(0, 1)), oneOf(steps.slice(1))]);
  const silences = product(at, oneOf(['dies', 'hangs']), (step, manner) => ({ step, manner }));
  return union([oneOf([undefined]), silences]);
}

function occasionsAt(
  recording: Recording,
  step: number,
  peersOnce: readonly number[],
  peersForGood: readonly number[],
): Space<Occasion> {
  const audiences = union([
    map(subsetsOf(peersOnce), (peers) => ({ peers, isLasting: false })),
    map(subsetsOf(peersForGood), (peers) => ({ peers, isLasting: true })),
  ]);
  return product(audiences, silencesFrom(step + 1, recording), (audience, silence) => ({
    ...audience,
    step,
    silence,
    recording,
  }));
}

/** For each of these steps. A lie for good can also concern the peers of the later ones. */
function occasionsOf(steps: readonly SourceStep[]): Map<Source, Space<Occasion>> {
  const occasions = new Map<Source, Space<Occasion>>();
  for (const ofScene of groupsOf(steps, ({ recording }) => recording)) {
    const laterPeers = new Set<number>();
    for (const source of ofScene.toReversed()) {
      const { recording, step, peers } = source;
      for (const peer of peers) laterPeers.add(peer);
      occasions.set(source, occasionsAt(recording, step, peers, [...laterPeers]));
    }
  }
  return occasions;
}

function planOf(
  what: Act & Pick<Lie, 'kind' | 'direction'>,
  { recording, silence, ...when }: Occasion,
): Plan {
  return { recording, silence, lies: [{ ...what, ...when }] };
}

function stepsOf(recordings: readonly Recording[]): SourceStep[] {
  return recordings.flatMap((recording) =>
    recording.newSteps.map((step) => {
      const { kind, message, direction, peers } = recording.steps[step]!;
      return { kind, fields: message.fields ?? {}, direction, peers, recording, step };
    }),
  );
}

/** Each change of each field of these messages, which have one kind. The outer fields take turns. */
function byFieldChange<S extends Source, T>(
  sources: readonly S[],
  occasionsFor: (source: S) => Space<Occasion>,
  combine: (source: S, change: FieldChange, occasion: Occasion) => T,
): Space<T> {
  const fields = sources.flatMap((source) =>
    groupsOf(fieldsOf(source.fields), ({ path }) => path).flatMap((items) =>
      items.map(({ path, value }, item) => ({ source, path, value, item })),
    ),
  );
  const ofPath = (places: typeof fields): Space<T> => {
    const { path, value, source } = places[0]!;
    const changes = product(
      union(listChanges(value, source.recording.strides).map(oneOf)),
      oneOf(typeof value === 'number' ? [false, true] : [false]),
      (change, inventsDigests) => ({ ...change, path, inventsDigests }),
    );
    const occasions = places.map((place) =>
      map(occasionsFor(place.source), (occasion) => ({ ...place, occasion })),
    );
    return product(changes, union(occasions), (change, { source, item, occasion }) =>
      combine(source, { ...change, item }, occasion),
    );
  };
  const outerFields = groupsOf(fields, ({ path }) => path.split(/[.[]/)[0]);
  return union(outerFields.map((inner) => union(groupsOf(inner, ({ path }) => path).map(ofPath))));
}

/** `mayForge`: false if the faulty orderer changes no content. */
function slowActs(mayForge: boolean): Space<Act> {
  const manners = mayForge ? (['delays', 'drips'] as const) : (['delays'] as const);
  return union<Act>([
    oneOf([{ manner: 'withholds' }]),
    ...manners.map((manner) => map(oneOf(delaysMs), (delayMs) => ({ manner, delayMs }))),
  ]);
}

/** The plainest slowdowns, which are few enough to try them all: of one kind, to all peers, in the whole run. */
export function habitsOf(recordings: readonly Recording[], mayForge: boolean): Space<Plan> {
  const sent = stepsOf(recordings).filter(({ direction }) => direction === 'sent');
  return byKind(sent, (steps) => {
    const firstSteps = groupsOf(steps, ({ recording }) => recording).map(([first]) => first!);
    return product(slowActs(mayForge), oneOf(firstSteps), (act, { kind, recording, step }) => {
      const peers = othersOf(recording.scene.liar, recording.scene);
      return planOf(
        { ...act, kind, direction: 'sent' },
        { recording, step, peers, isLasting: true },
      );
    });
  });
}

/** Messages are withheld or come late. */
export function slowdownsOf(recordings: readonly Recording[], mayForge: boolean): Space<Plan> {
  const acts = slowActs(mayForge);
  const plansOf = (steps: readonly SourceStep[], kind: string | undefined) =>
    product(acts, union([...occasionsOf(steps).values()]), (act, occasion) =>
      planOf({ ...act, kind, direction: steps[0]!.direction }, occasion),
    );
  const ofKind = (steps: readonly SourceStep[]) => plansOf(steps, steps[0]!.kind);
  const steps = stepsOf(recordings);
  const sent = steps.filter(({ direction }) => direction === 'sent');
  const received = steps.filter(({ direction }) => direction === 'received');
  const ofAllKinds = union([plansOf(sent, undefined), plansOf(received, undefined)]);
  return union([byKind(sent, ofKind), union([byKind(received, ofKind), ofAllKinds])]);
}

/** A changed message takes the place of the true one. */
export function changesOf(recordings: readonly Recording[]): Space<Plan> {
  const sent = stepsOf(recordings).filter(({ direction }) => direction === 'sent');
  return byKind(sent, (steps) => {
    const occasions = occasionsOf(steps);
    return byFieldChange(
      steps,
      (source) => occasions.get(source)!,
      ({ kind }, change, occasion) =>
        planOf({ manner: 'changes', change, kind, direction: 'sent' }, occasion),
    );
  });
}

/** The different messages of a recording that the liar can send unasked. */
function addableMessagesOf(recording: Recording): Source[] {
  const firstSteps = findFirstSteps(recording.steps);
  const messages = [
    ...stepsOf([recording]).filter(({ kind }) => !servedKinds.some((served) => served === kind)),
    ...recording.otherMessages.map((message) => ({ ...message, direction: 'sent' as const })),
  ];
  const sources = messages.map(({ kind, fields, direction }) => {
    const seenAt = unforgeableValuesOf(fields, direction).map(
      (value) => firstSteps.get(value) ?? 0,
    );
    return { kind, fields, recording, step: Math.max(0, ...seenAt) };
  });
  return groupsOf(sources, ({ kind, fields }) => `${kind} ${textOf(fields)}`).map(
    ([first]) => first!,
  );
}

/** A message of any step is sent at any other step, as it is or changed. */
export function additionsOf(recordings: readonly Recording[]): Space<Plan> {
  const occasions = new Map<Source, Space<Occasion>>();
  for (const recording of recordings) {
    const peers = othersOf(recording.scene.liar, recording.scene);
    const steps = recording.additionSteps;
    const byStep = steps.map((step) => occasionsAt(recording, step, peers, peers));
    for (const source of addableMessagesOf(recording))
      occasions.set(source, union(byStep.filter((_, i) => steps[i]! >= source.step)));
  }
  const occasionsFor = (source: Source) => occasions.get(source)!;
  const add = ({ kind, fields }: Source, change: FieldChange | undefined, occasion: Occasion) =>
    planOf({ manner: 'adds', kind, fields, change, direction: 'sent' }, occasion);
  const unchanged = (source: Source) =>
    map(occasionsFor(source), (occasion) => add(source, undefined, occasion));
  return byKind([...occasions.keys()], (sources) =>
    union([union(sources.map(unchanged)), byFieldChange(sources, occasionsFor, add)]),
  );
}
