/**
 * The faults of a run. Each begins in a healthy network, while the clients go on, and is followed by the
 * healing (`healing.ts`). At most f orderers lose data, except before `network restart`.
 */
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { channelFolders, type Damage, filesIn, kindOf, planDamage, planLoss } from './damage.ts';
import { waitUntil } from './healing.ts';
import { send } from './http.ts';
import type { Cut } from './links.ts';
import { ids as allIds, channels, type Network } from './network.ts';
import type { Random } from './random.ts';
import type { Workload } from './workload.ts';

export type Stage = {
  readonly network: Network;
  readonly workload: Workload;
  readonly random: Random;
  /** Logs a step, and counts it by its name. */
  readonly note: (step: string, orderers: readonly number[]) => void;
  /** The orderers whose files this fault has damaged. `scrub` must find them intact after the healing. */
  readonly damaged: Set<number>;
};

/** The members in a random order. There are at least three. */
const shuffled = ({ random, network }: Stage) =>
  random.shuffle(network.members) as [number, number, number, ...number[]];

/** One orderer, or more than may fail, up to all. */
function pickSome(stage: Stage): number[] {
  const { random } = stage;
  const all = shuffled(stage);
  return all.slice(0, random.isOneIn(2) ? 1 : random.between(2, all.length));
}

const hold = ({ random }: Stage, secondsMin = 1, secondsMax = 4): Promise<void> =>
  sleep(random.between(1000 * secondsMin, 1000 * secondsMax));

async function kill({ network, note }: Stage, ids: readonly number[]): Promise<void> {
  note('kill', ids);
  await network.end(ids, 'SIGKILL');
}

function cutOff({ network, random, note }: Stage, ids: readonly number[]): void {
  const cut = random.pick<Cut>(['reset', 'silent']);
  note(`${cut} partition`, ids);
  for (const inside of ids) {
    for (const outside of network.members.filter((id) => !ids.includes(id))) {
      network.links.cut(inside, outside, cut);
      network.links.cut(outside, inside, cut);
    }
  }
}

function damage({ network, note, damaged }: Stage, id: number, damages: readonly Damage[]): void {
  network.onDiskChange(id);
  damaged.add(id);
  for (const { name, apply } of damages) {
    note(name, [id]);
    apply();
  }
}

/** Without these, a channel does not open until an operator has restored them. */
const isNeededToOpen = (kind: string): boolean => /^(format|genesis)/.test(kind);

/** Some kinds of files in each channel. */
function planDamages(
  { network, random }: Stage,
  id: number,
  isWanted = (kind: string) => !isNeededToOpen(kind),
): Damage[] {
  const folders = channelFolders(network.folderOf(id));
  return folders.flatMap((folder, index) => {
    const kinds = [...new Set(filesIn(folder).map(kindOf))].filter(isWanted);
    const chosen = random.shuffle(kinds).slice(0, random.between(1, 6));
    // An older journal without its mark is a disk that was rolled back, which an orderer alone cannot notice.
    return chosen
      .filter((kind) => !(kind.startsWith('mark/journal') && chosen.includes('journal/segment-N')))
      .map((kind) => planDamage(folder, kind, random, folders[1 - index]));
  });
}

const planLosses = ({ network }: Stage, id: number, part: string): Damage[] =>
  channelFolders(network.folderOf(id)).map((folder) => planLoss(folder, part));

/** It is repeated, because a repair can take longer than one command waits. */
export async function scrubUntilIntact(network: Network, id: number): Promise<void> {
  let failure: unknown;
  await waitUntil(
    () => `no file is damaged; ${failure}`,
    async () => {
      failure = await network
        .command('scrub --home', network.folderOf(id))
        .then(() => undefined, String);
      return failure === undefined || network.hasExited(id);
    },
  );
}

const backupFile = (network: Network): string => join(network.options.home, 'backup');

async function backUp(network: Network, id: number): Promise<void> {
  rmSync(backupFile(network), { force: true });
  await network.command(`backup --orderer ${id}`, backupFile(network));
}

async function restore({ network, note }: Stage, id: number): Promise<void> {
  note('restore', [id]);
  network.onDiskChange(id);
  await network.command(`restore --orderer ${id} --`, backupFile(network));
  const folder = network.folderOf(id);
  for (const name of readdirSync(folder).filter((name) => name.startsWith('replaced-')))
    rmSync(join(folder, name), { recursive: true });
}

/** The commands start an orderer with a token and the real addresses of the others. */
async function moveBehindProxies({ network }: Stage, id: number): Promise<void> {
  await network.end([id], 'SIGINT');
  network.start(id);
}

/** More orderers lose their votes than may. Only the intact ones have answered clients until then. */
async function loseQuorum(stage: Stage): Promise<void> {
  const { network, workload, random, note } = stage;
  const all = shuffled(stage);
  const [lost, intact] = [all.slice(0, network.faultsMax + 1), all.slice(network.faultsMax + 1)];
  await backUp(network, all[0]);
  await workload.useOrderers(intact);
  // Each intact orderer then has all that the others have answered. The last answer just precedes the kill.
  for (const channel of channels.toReversed()) {
    for (const orderer of intact) {
      const isCertified = async () => (await workload.certify({ orderer, channel })) !== undefined;
      await waitUntil(`orderer ${orderer} certifies`, isCertified);
    }
  }
  await kill(stage, all);
  for (const id of lost) {
    if (random.isOneIn(2)) await restore(stage, id);
    else damage(stage, id, planLosses(stage, id, 'journal'));
  }
  for (const id of all) network.start(id);
  for (const orderer of all) {
    for (const channel of channels) {
      const read = () => send(network, { orderer, channel }, { path: '/v1/chain' });
      await waitUntil(`orderer ${orderer} responds`, async () => (await read()).status === 200);
    }
  }
  note('network restart', lost);
  await network.command('network restart');
}

export const faults = {
  async kill(stage: Stage) {
    await kill(stage, pickSome(stage));
    await hold(stage, 0, 3);
  },

  async stop(stage: Stage) {
    const ids = pickSome(stage);
    stage.note('stop', ids);
    await stage.network.end(ids, 'SIGINT');
  },

  async pause(stage: Stage) {
    const ids = pickSome(stage);
    stage.note('pause', ids);
    for (const id of ids) stage.network.signal(id, 'SIGSTOP');
    await hold(stage);
  },

  async partition(stage: Stage) {
    const [outside, ...others] = shuffled(stage);
    cutOff(stage, others.slice(0, stage.random.pick([1, 1, 1, 2])));
    await hold(stage, 3, 6);
    await stage.workload.outlastWindow(outside);
  },

  /** Some links lose one direction. */
  async 'one-way'(stage: Stage) {
    const [from, ...others] = shuffled(stage);
    const deaf = others.slice(0, stage.random.between(1, others.length));
    stage.note('one-way partition', [from, ...deaf]);
    for (const to of deaf) stage.network.links.cut(from, to, 'silent');
    await hold(stage, 2, 5);
  },

  /** A change of the config, which an orderer that is cut off misses. */
  async epoch(stage: Stage) {
    const { network, random, note } = stage;
    cutOff(stage, shuffled(stage).slice(0, 1));
    const change = `--channel ${random.pick(channels)} referencesMax=${random.between(16, 63)}`;
    note('change of settings', []);
    // The command waits for all orderers that respond.
    await Promise.all([
      network.command(`network settings ${change}`),
      hold(stage, 3, 5).then(() => network.links.heal()),
    ]);
  },

  async counter(stage: Stage) {
    const ids = pickSome(stage);
    stage.note('kill of the counter', ids);
    const state = planDamage(stage.network.folderOf(ids[0]!, 'counter'), 'state', stage.random);
    await hold(stage, 1, 2);
    await stage.network.end(ids, 'SIGKILL', 'counter');
    if (stage.random.isOneIn(2)) damage(stage, ids[0]!, [state]);
    await hold(stage, 1, 3);
    await stage.network.command('network up');
  },

  async damage(stage: Stage) {
    const { random } = stage;
    const [id] = shuffled(stage);
    const damages = random.isOneIn(5)
      ? planLosses(stage, id, random.pick(['journal', 'ledger', 'ledger/blocks', 'ledger/merkle']))
      : planDamages(stage, id);
    await hold(stage, 1, 2);
    await kill(stage, [id]);
    damage(stage, id, damages);
  },

  /** A ledger is lost. The others have pruned the blocks around one change of keys, and its journal has the next. */
  async ledger(stage: Stage) {
    const { network, workload, note } = stage;
    const [id, ...others] = shuffled(stage);
    for (const rekeyed of others.slice(0, 2)) {
      await workload.outlastWindow(id);
      // The new config forbids data that the old key has signed, even if it was admitted.
      await workload.useOrderers(network.members.filter((each) => each !== rekeyed));
      note('change of a key', [rekeyed]);
      await network.command(`network rekey ${rekeyed}`);
    }
    await kill(stage, [id]);
    damage(stage, id, planLosses(stage, id, 'ledger'));
  },

  /** `scrub` repairs the files of a running orderer, and the next start must find them intact. */
  async scrub(stage: Stage) {
    const { network, note } = stage;
    const [id] = shuffled(stage);
    const damages = planDamages(stage, id);
    // These come first, because other damage can make a channel fail and open again before the command arrives.
    damage(stage, id, planDamages(stage, id, isNeededToOpen));
    await scrubUntilIntact(network, id);
    await hold(stage, 1, 2);
    damage(stage, id, damages);
    await scrubUntilIntact(network, id);
    if (!network.hasExited(id)) return kill(stage, [id]);
    // LevelDB ends the process if one of its tables changes under it.
    if (!damages.some(({ name }) => name.includes('.ldb'))) throw network.describeExit(id);
    note('exit', [id]);
    network.start(id);
  },

  /** The only orderer that has the newest votes and is intact comes back last. */
  async 'damage-behind-partition'(stage: Stage) {
    const { network, random } = stage;
    const [lagging, damaged, late] = shuffled(stage);
    cutOff(stage, [lagging]);
    const damages = channelFolders(network.folderOf(damaged)).map((folder) =>
      planDamage(folder, 'journal/segment-N', random),
    );
    await hold(stage, 2, 3);
    await kill(stage, network.members);
    damage(stage, damaged, damages);
    network.links.heal();
    for (const id of network.members.filter((id) => id !== late)) network.start(id);
    await hold(stage, 7, 9);
  },

  async restore(stage: Stage) {
    const [id] = shuffled(stage);
    await backUp(stage.network, id);
    await hold(stage, 1, 2);
    await kill(stage, [id]);
    await restore(stage, id);
  },

  restart: loseQuorum,

  /** Adds an orderer, and removes another one. */
  async members(stage: Stage) {
    const { network, workload, note } = stage;
    const before = shuffled(stage);
    const added = allIds.find((id) => !network.hasFolder(id)) as number;
    note('addition', [added]);
    network.onDiskChange(added);
    await workload.useOrderers([...before, added]);
    await network.command('network add');
    await moveBehindProxies(stage, added);
    await network.command('network up');
    const [removed] = before;
    note('removal', [removed]);
    await network.command(`network remove ${removed}`);
    // Until its folder is deleted, it follows the chain, and clients read from it.
    network.start(removed);
    await hold(stage, 4, 6);
    await network.end([removed], 'SIGKILL');
    for (const program of ['orderer', 'counter'] as const)
      rmSync(network.folderOf(removed, program), { recursive: true, force: true });
  },

  async replace(stage: Stage) {
    const { network, note } = stage;
    const [id] = shuffled(stage);
    await kill(stage, [id]);
    note('replacement', [id]);
    network.onDiskChange(id);
    await network.command(`network replace ${id}`);
    rmSync(`${network.folderOf(id)}.old`, { recursive: true });
    await moveBehindProxies(stage, id);
  },
} as const;

export type FaultName = keyof typeof faults;
