/**
 * The short situations in which all lies are tried. Most have a benign fault, their *event*, which strikes one
 * correct orderer, the *victim*, while a batch of that orderer is under way. A situation scripts no lie.
 */
import type { FaultModelName } from '../../../ledger/fault-model.ts';
import type { Message } from '../adversary/wire-codec.ts';
import { makeMove, moveNames } from '../consortium/faulty-member.ts';
import { consortiumProfile } from '../consortium/simulated-consortium.ts';
import { dayMs } from '../epoch-checker.ts';
import { switchFastPath } from '../reconfigure.ts';
import type { ProfileOverrides } from '../run-profile.ts';
import { runTimed, timedProfile } from '../timed-run.ts';
import type { Liar, LiarPort } from './liar.ts';
import type { OrdererWorld } from './orderer-world.ts';

/** A situation with its roles assigned. */
export type Scene = {
  readonly faultModel: FaultModelName;
  readonly n: number;
  readonly liar: number;
  readonly victim: number;
  /** The number of steps between the submission and the event. */
  readonly eventStep: number;
};

/** Cores alone, or whole orderers. Each call throws if a promise is broken. */
export interface World extends LiarPort {
  readonly liar: Liar;
  /** It rises with each batch that is ordered. */
  readonly height: number;
  /** An empty message of each kind that has one. */
  readonly blankMessages: readonly Message[];
  advance(ms: number, isDone?: () => boolean): Promise<void>;
  submit(id: number): void;
  restart(ids: readonly number[]): void;
  /** The link stays broken until `settle`. */
  disconnect(a: number, b: number): void;
  /** Ends the benign faults. Without new batches, all correct orderers must get all that was submitted. */
  settle(): Promise<void>;
  /** All correct orderers must order new batches, and vote in one view. */
  finish(): Promise<void>;
}

export type Situation<W extends World = World> = {
  /** False if there is neither an event nor a victim. */
  readonly hasEvent: boolean;
  /** By default it occurs in all fault models. */
  readonly faultModel?: FaultModelName;
  /** Of whole orderers. */
  profile?(scene: Scene): ProfileOverrides;
  play(world: W, scene: Scene): Promise<void>;
};

/** As small as possible, so that a few batches cross them. */
export const windows = { window: 8, checkpointInterval: 4, depth: 4 } as const;
/** A batch takes fewer steps from its submission to its certificate. */
export const eventStepsMax = 16;
/** Longer than the view timeout. */
const timeoutMs = 200;

export const othersOf = (id: number, { n }: Scene): number[] =>
  [...Array(n).keys()].filter((other) => other !== id);

/** The orderers besides the victim submit in turn. A liar may keep them from ordering. */
async function order(world: World, scene: Scene, count: number): Promise<void> {
  const origins = othersOf(scene.victim, scene);
  for (let i = 0; i < count; i++) {
    const { height } = world;
    world.submit(origins[i % origins.length]!);
    await world.advance(timeoutMs, () => world.height > height);
  }
}

async function reachEvent(world: World, { victim, eventStep }: Scene): Promise<void> {
  const { steps } = world.liar;
  const step = steps.length + eventStep;
  world.submit(victim);
  await world.advance(timeoutMs, () => steps.length >= step);
}

function cutOff(world: World, id: number, scene: Scene): void {
  for (const other of othersOf(id, scene)) world.disconnect(id, other);
}

export const commonSituations: Readonly<Record<string, Situation>> = {
  /** The liar is the only fault. */
  checkpoint: {
    hasEvent: false,
    profile: () => ({ isUndisturbed: true }),
    async play(world, scene) {
      await world.advance(2 * timeoutMs);
      await order(world, scene, windows.checkpointInterval + 1);
      await world.advance(timeoutMs);
    },
  },
  'view-change': {
    hasEvent: true,
    async play(world, scene) {
      await reachEvent(world, scene);
      cutOff(world, 0, scene);
      await order(world, scene, 2);
    },
  },
  restart: {
    hasEvent: true,
    async play(world, scene) {
      await order(world, scene, 1);
      await reachEvent(world, scene);
      world.restart([scene.victim]);
      await order(world, scene, 1);
    },
  },
  'power-cut': {
    hasEvent: true,
    async play(world, scene) {
      await order(world, scene, 1);
      await reachEvent(world, scene);
      world.restart([...Array(scene.n).keys()]);
    },
  },
  /** The victim loses one link, to the primary if it is a backup, and is restarted because of that. */
  'broken-link': {
    hasEvent: true,
    async play(world, scene) {
      world.disconnect(scene.victim, othersOf(scene.victim, scene)[0]!);
      world.submit(scene.victim);
      await world.advance(timeoutMs);
      await reachEvent(world, scene);
      world.restart([scene.victim]);
    },
  },
  'state-transfer': {
    hasEvent: true,
    async play(world, scene) {
      await reachEvent(world, scene);
      cutOff(world, scene.victim, scene);
      await order(world, scene, windows.window + 1);
    },
  },
};

/** The correct orderers prune what the victim lacks. `liarBytes`: how much of the chain the liar keeps. */
function prunedGap(liarBytes: number): Situation<OrdererWorld> {
  return {
    hasEvent: true,
    profile: ({ n, liar }) => ({
      settings: { pruning: 'allowed', proofs: true },
      retentionBytes: Array.from({ length: n }, (_, id) => (id === liar ? liarBytes : 0)),
    }),
    async play(world, scene) {
      await reachEvent(world, scene);
      cutOff(world, scene.victim, scene);
      world.suspend(scene.victim);
      await order(world, scene, 4 * windows.window);
      await world.advance(timeoutMs);
    },
  };
}

/** Default settings, so the bounds on the latency apply. The origin whose batches the liar verifies gets lists of this length. */
function steadyLoad(count: number): Situation<OrdererWorld> {
  return {
    hasEvent: false,
    profile: ({ faultModel, n, liar }) => ({
      ...timedProfile(faultModel, n),
      rate: 12 * n,
      largeLists: { ordererId: (liar + n - 1) % n, count },
    }),
    async play({ cluster, scenario }) {
      await runTimed(cluster, scenario.clients);
    },
  };
}

export const ordererSituations: Readonly<Record<string, Situation<OrdererWorld>>> = {
  'pruned-gap': prunedGap(2 ** 40),
  'pruned-by-all': prunedGap(0),
  /** The victim is cut off while an administrator changes the config. */
  'new-epoch': {
    hasEvent: true,
    profile: () => ({ settings: { pruning: 'allowed' } }),
    async play(world, scene) {
      await order(world, scene, 2);
      switchFastPath(world.cluster);
      await reachEvent(world, scene);
      cutOff(world, scene.victim, scene);
      await order(world, scene, 3);
    },
  },
  /** After two idle days, the liar loses its disk, and requests an epoch. */
  'lost-disk': {
    hasEvent: true,
    profile: () => ({ settings: { pruning: 'allowed' } }),
    async play(world, scene) {
      const { orderers } = world.cluster;
      await order(world, scene, 2);
      world.cluster.skipTime(2 * dayMs);
      await reachEvent(world, scene);
      world.loseDisk(scene.liar);
      await world.advance(3000, () => orderers.every(({ channel }) => channel?.config.block));
      await order(world, scene, 2);
    },
  },
  /**
   * Only the correct orderer that has decided the most keeps its journal. The liar lies to its peers, and
   * `restart-lies.ts` has the lies to the operator.
   */
  'operator-restart': {
    hasEvent: true,
    async play(world, scene) {
      await order(world, scene, 2);
      await reachEvent(world, scene);
      const intact = Math.max(world.cluster.checker.furthestOrderer, 0);
      world.restart([...Array(scene.n).keys()]);
      for (const id of othersOf(intact, scene)) world.loseJournal(id);
      await world.restartByOperator();
    },
  },
  /** The liar is a member, whom the others remove. Its moves take turns, and the scene determines the first. */
  'faulty-member': {
    hasEvent: true,
    faultModel: 'byzantine',
    profile: () => consortiumProfile(),
    async play(world, scene) {
      const consortium = world.cluster.consortium!;
      let turn = scene.eventStep;
      await order(world, scene, 1);
      // The first move has no rival, because later ones often lose their race.
      makeMove(consortium, moveNames[turn++ % moveNames.length]!, 1);
      await world.advance(timeoutMs);
      consortium.start(() => {
        for (const end = turn + 3; turn < end; turn++)
          makeMove(consortium, moveNames[turn % moveNames.length]!, scene.victim + turn);
      });
      await reachEvent(world, scene);
      world.restart([scene.victim]);
      await world.advance(timeoutMs);
      await consortium.finish();
    },
  },
  load: steadyLoad(2),
  'large-lists': steadyLoad(500),
};
