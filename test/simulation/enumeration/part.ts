/**
 * A *part* of the enumeration is one situation in one world and fault model, such as `cores/byzantine/restart`.
 * It records each of its scenes once without lies, and numbers all runs that follow from these recordings.
 */
import { type FaultModelName, faultModelNames } from '../../../ledger/fault-model.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { CoreWorld, ignoredLie } from './core-world.ts';
import type { LiarPlan } from './liar.ts';
import { describeLie } from './lie.ts';
import {
  additionsOf,
  changesOf,
  habitsOf,
  type Plan,
  silencesFrom,
  slowdownsOf,
} from './lie-space.ts';
import { OrdererWorld } from './orderer-world.ts';
import { isVoid, type Recording, recordingOf } from './recording.ts';
import {
  commonSituations,
  eventStepsMax,
  ordererSituations,
  type Scene,
  type Situation,
  type World,
} from './situations.ts';
import { product, range, type Space, union } from './space.ts';

const situationsByWorld = {
  cores: commonSituations,
  orderers: { ...commonSituations, ...ordererSituations },
};

export const partNames = Object.entries(situationsByWorld).flatMap(([world, situations]) =>
  faultModelNames.flatMap((model) =>
    Object.entries(situations)
      .filter(([, { faultModel = model }]) => faultModel === model)
      .map(([name]) => `${world}/${model}/${name}`),
  ),
);

const lieFamilies = ['habits', 'slowdowns', 'changes', 'additions'] as const;
export const families = ['events', ...lieFamilies] as const;
export type Family = (typeof families)[number];

/** `equivalent`: the run was not completed, because it would repeat another. */
export type Outcome =
  | { readonly kind: 'passed' | 'equivalent' }
  | { readonly kind: 'failed'; readonly failure: string };

type PrintLine = (line: string) => void;

export class Part {
  readonly recordings: Recording[] = [];
  readonly #isOfCores: boolean;
  readonly #situation: Situation;
  readonly #faultModel: FaultModelName;
  /** By recording: its runs with one lie. */
  readonly #lies = new Map<Recording, Space<Plan>>();

  private constructor(name: string) {
    const [world, faultModel, situation = ''] = name.split('/');
    this.#isOfCores = world === 'cores';
    this.#faultModel = faultModel as FaultModelName;
    this.#situation = situationsByWorld.orderers[situation] as Situation;
  }

  /** `size`: the number of orderers. By default the lowest that tolerates a fault. */
  static async open(name: string, size?: number): Promise<Part> {
    const part = new Part(name);
    const { recordings } = part;
    for (const scene of part.#scenesOf(size ?? (part.#faultModel === 'byzantine' ? 4 : 3)))
      recordings.push(await part.#record(scene));
    return part;
  }

  /** Each position of the liar with each victim. The scenes have their events at different steps. */
  *#scenesOf(n: number): Generator<Scene> {
    const victimCount = this.#situation.hasEvent ? n - 1 : 1;
    for (let index = 0; index < n * victimCount; index++) {
      const liar = index % n;
      const victim = (liar + 1 + Math.floor(index / n)) % n;
      const eventStep = (2 + 3 * index) % eventStepsMax;
      yield { faultModel: this.#faultModel, n, liar, victim, eventStep };
    }
  }

  async #record(scene: Scene): Promise<Recording> {
    const world = await this.#start(scene, { lies: [] });
    // If this fails, so do the runs that follow from it, and they can be repeated by their numbers.
    await this.#play(world, scene).catch(() => {});
    return recordingOf(world, scene);
  }

  /** The runs without a lie: the event at each step, with silence from each step. */
  #eventsOf(recording: Recording): Space<Plan> {
    const eventSteps = range(0, this.#situation.hasEvent ? eventStepsMax : 1);
    return product(eventSteps, silencesFrom(0, recording), (eventStep, silence) => {
      return { recording, eventStep, silence, lies: [] };
    });
  }

  /** The runs of these families, which take turns. */
  singles(families: readonly Family[], recordings = this.recordings): Space<Plan> {
    const mayForge = this.#faultModel !== 'crash';
    const spaces = {
      events: () => union(recordings.map((recording) => this.#eventsOf(recording))),
      habits: () => habitsOf(recordings, mayForge),
      slowdowns: () => slowdownsOf(recordings, mayForge),
      changes: () => changesOf(mayForge ? recordings : []),
      additions: () => additionsOf(mayForge ? recordings : []),
    };
    return union(families.map((family) => spaces[family]()));
  }

  /** Two lies of one scene, in half of the runs with the event at another step. There are too many to count. */
  drawPair(number: number, seed: number): Plan {
    const random = new SeededRandom(BigInt(seed), `pair ${number}`);
    const recording = random.pick(this.recordings);
    const space = this.#lies.get(recording) ?? this.singles(lieFamilies, [recording]);
    this.#lies.set(recording, space);
    const draw = (): Plan => {
      const plan = space.at(0, random.below(2 ** 32));
      return isVoid(plan.lies[0]!, recording) ? draw() : plan;
    };
    const [first, second] = [draw(), draw()].sort((a, b) => a.lies[0]!.step - b.lies[0]!.step);
    const eventStep = random.pick([recording.scene.eventStep, random.below(eventStepsMax)]);
    return { ...second!, eventStep, lies: [...first!.lies, ...second!.lies] };
  }

  async run(plan: Plan, printLine?: PrintLine): Promise<Outcome> {
    if (plan.lies.some((lie) => isVoid(lie, plan.recording))) return { kind: 'equivalent' };
    const scene = sceneOf(plan);
    try {
      const world = await this.#start(scene, plan, printLine);
      await this.#play(world, scene);
      world.liar.fallSilent();
      await world.finish();
      return { kind: 'passed' };
    } catch (error) {
      if (error === ignoredLie) return { kind: 'equivalent' };
      printLine?.(`${(error as Error).stack}`);
      return { kind: 'failed', failure: (error as Error).message };
    }
  }

  async #start(scene: Scene, plan: LiarPlan, printLine?: PrintLine): Promise<World> {
    if (this.#isOfCores) return new CoreWorld(scene, plan, printLine);
    // As in `simulate`, promise callbacks must run in the same order for every caller.
    await undefined;
    const world = new OrdererWorld(plan, printLine);
    await world.start(scene, this.#situation.profile?.(scene));
    return world;
  }

  async #play(world: World, scene: Scene): Promise<void> {
    await this.#situation.play(world, scene);
    await world.settle();
  }

  describe(plan: Plan): string {
    const { liar, victim, eventStep } = sceneOf(plan);
    const { lies, silence } = plan;
    return [
      ...(this.#situation.hasEvent
        ? [`the victim is ${victim}, and the event comes after ${eventStep} steps`]
        : []),
      `the liar is ${liar}`,
      ...lies.map(describeLie),
      ...(silence === undefined ? [] : [`at step ${silence.step} it ${silence.manner}`]),
    ].join('; ');
  }
}

function sceneOf({ recording: { scene }, eventStep = scene.eventStep }: Plan): Scene {
  return { ...scene, eventStep };
}
