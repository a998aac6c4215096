/**
 * Runs schedules of rounds: all of a given length, or random ones. Equal clusters have the same
 * future, so it is explored only once.
 */
import { Random } from '../consensus/core-simulation/random.ts';
import { type Cluster, createCluster, type Identities, type Setup } from './cluster.ts';
import { clusterHash, deepCopy } from './cluster-copy.ts';
import { deliveryPattern, playRound, type Round } from './rounds.ts';

/** Thrown when a check fails; the message contains the schedule. */
class Violation extends Error {}

/** Maximum number of fault-free rounds until all correct replicas have decided everything. */
const roundsToSettle = 24;

export class Explorer {
  readonly #start: Cluster;
  readonly #choices: readonly Round[];
  /** All processes in one group. */
  readonly #unpartitioned: string;
  /** The number of schedules that follow, by remaining rounds and hash of the cluster. */
  readonly #scheduleCounts = new Map<string, number>();
  readonly #path: Round[] = [];
  /** Rounds that were run: fewer than the schedules contain, because equal clusters are skipped. */
  playedRounds = 0;

  constructor(setup: Setup) {
    this.#start = createCluster(setup);
    const { identities, cores, journals } = this.#start;
    const { quorum } = cores[0]!;
    this.#unpartitioned = 'a'.repeat(identities.length);
    const deliveries = partitions(identities).flatMap((groups): Round[] => [
      { kind: 'votes', groups },
      ...(canChangeView(identities, groups, quorum) ? [{ kind: 'change', groups } as const] : []),
    ]);
    this.#choices = journals === undefined ? deliveries : [...deliveries, ...restarts(identities)];
  }

  /** Runs all schedules with this number of rounds; returns how many there are. */
  runAll(rounds: number): number {
    return this.#runAllFrom(this.#start, rounds);
  }

  #runAllFrom(cluster: Cluster, rounds: number): number {
    if (rounds === 0) return 1;
    const key = `${rounds} ${clusterHash(cluster)}`;
    const knownCount = this.#scheduleCounts.get(key);
    if (knownCount !== undefined) return knownCount;
    /** Partitions that deliver the same messages have the same result. */
    const countByPattern = new Map<string, number>();
    let schedules = 0;
    for (const round of this.#choices) {
      const pattern = `${round.kind} ${round.kind === 'votes' ? deliveryPattern(cluster, round.groups) : round.groups}`;
      let count = countByPattern.get(pattern);
      if (count === undefined) {
        const next = deepCopy(cluster);
        this.#play(next, round);
        count = this.#runAllFrom(next, rounds - 1);
        this.#path.pop();
        countByPattern.set(pattern, count);
      }
      schedules += count;
    }
    this.#scheduleCounts.set(key, schedules);
    return schedules;
  }

  /** Runs a random schedule with this number of rounds. */
  runRandom(seed: number, rounds: number): void {
    const random = new Random(seed);
    this.replay(Array.from({ length: rounds }, () => random.pick(this.#choices)));
  }

  /** Runs one schedule, and then fault-free rounds until everything is decided. */
  replay(schedule: readonly Round[]): void {
    const cluster = deepCopy(this.#start);
    this.#path.length = 0;
    for (const round of schedule) this.#play(cluster, round);
    for (let round = 0; !isSettled(cluster); round++) {
      if (round === roundsToSettle) this.#fail('not everything was decided');
      const kind = round % 6 === 0 ? 'change' : 'votes';
      this.#play(cluster, { kind, groups: this.#unpartitioned });
    }
  }

  #play(cluster: Cluster, round: Round): void {
    this.#path.push(round);
    this.playedRounds++;
    try {
      playRound(cluster, round);
    } catch (error) {
      this.#fail((error as Error).message);
    }
  }

  #fail(why: string): never {
    throw new Violation(`${why}, after "${formatSchedule(this.#path)}"`);
  }
}

function formatSchedule(schedule: readonly Round[]): string {
  return schedule.map(({ kind, groups }) => `${kind} ${groups}`).join(', ');
}

/** Parses the schedule in the message of a violation: `votes aabab, change aaaab`. */
export function parseSchedule(text: string): Round[] {
  return text.split(', ').map((round) => {
    const [kind, groups = ''] = round.split(' ');
    return { kind: kind === 'change' || kind === 'restart' ? kind : 'votes', groups };
  });
}

/** All partitions of the processes into two groups, one of which may be empty. */
function partitions({ length }: Identities): string[] {
  return Array.from({ length: 2 ** (length - 1) }, (_, bits) =>
    Array.from({ length }, (_, process) => ((bits >> process) & 1 ? 'b' : 'a')).join(''),
  );
}

/** A restart of each single process, and a power cut of all. */
function restarts(identities: Identities): Round[] {
  const single = identities.map((id) =>
    identities.map((other) => (other === id ? 'b' : 'a')).join(''),
  );
  return [...single, 'b'.repeat(identities.length)].map((groups) => ({ kind: 'restart', groups }));
}

/** True if one group contains a quorum. */
function canChangeView(identities: Identities, groups: string, quorum: number): boolean {
  return ['a', 'b'].some((group) => {
    const members = identities.filter((_, process) => groups[process] === group);
    return new Set(members).size >= quorum;
  });
}

function isSettled({ identities, points, decided }: Cluster): boolean {
  const top = Math.max(0, ...decided.keys());
  return identities.every(
    (id, process) =>
      identities.indexOf(id) !== identities.lastIndexOf(id) ||
      (points[process]?.sequence === top && points[process].ordered.size === 2),
  );
}
