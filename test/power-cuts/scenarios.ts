/** What a network does while the power is cut. */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { makeDurable } from '../../base/io/durable-folder.ts';
import { counterHome, networkFile, openNetwork, ordererHome } from '../../cli/network/home.ts';
import type { FaultModel } from '../../ledger/fault-model.ts';
import { unpackReleased } from '../networks/released-network.ts';
import { type ReportedTransaction, TransactionLoad, type Wait } from './reported-transactions.ts';

/** The network on the disk. */
export type Site = {
  readonly home: string;
  /** The fault model and the orderers with which the network is created. */
  readonly faultModel: FaultModel;
  readonly ids: readonly number[];
  /** Transactions that were reported as certified or decided. */
  readonly reported: ReportedTransaction[];
  /** Runs `verbatim …` and returns its output. Throws if it fails. */
  run(args: string): Promise<string>;
  /** Runs `verbatim network …`. `up` creates the network if there is none. */
  network(args: string): Promise<void>;
  /** Cuts the power. All orderers are stopped then, and the disk has what was written to it. */
  cutPower(): Promise<void>;
};

/** The arguments of `verbatim network`. */
type Command = (site: Site) => string;

export type Scenario = {
  /** Runs before the first cut. Returns a function that runs after the last one. */
  readonly prepare?: (site: Site) => Promise<void | (() => Promise<void>)>;
  /** The power is cut at some moments of this. */
  readonly run: (site: Site) => Promise<void>;
  /** The interrupted command, which is repeated after each cut. */
  readonly command?: Command;
  /** True if the command is repeated only where `network up` names it: it may be complete. */
  readonly isRepeatedIfNamed?: true;
  /** True if single orderers are restored to some of the moments, and not the whole disk. */
  readonly restoresOrderers?: true;
  /** True if it begins with a stored network, which has four orderers and the fault model `byzantine`. */
  readonly isOfEarlierVersion?: true;
  readonly environment?: Readonly<Record<string, string>>;
};

/** Number of reported transactions after which a load ends. */
const loadTransactions = 300;

async function startWithLoad(site: Site): Promise<() => Promise<void>> {
  await site.network('up');
  const load = new TransactionLoad(openNetwork(site.home), site.reported);
  return () => load.stop();
}

async function submitSome({ home, reported }: Site, waits?: readonly Wait[]): Promise<void> {
  const load = new TransactionLoad(openNetwork(home), reported, waits);
  const target = reported.length + loadTransactions;
  while (reported.length < target) await sleep(10);
  await load.stop();
}

/** A command that continues the chain after a loss. */
const restart = (command: Command, lose: (site: Site) => void): Scenario => ({
  async prepare(site) {
    await site.network('up');
    await submitSome(site);
    // Blocks reach the ledgers a moment later, and the journals are about to be lost.
    await site.network('down');
    lose(site);
  },
  run: (site) => site.network(command(site)),
  command,
  isRepeatedIfNamed: true,
});

const remove = (folder: string): void => rmSync(folder, { recursive: true });

/** Unpacks a network with the newest state of all orderers, without syncing it. */
async function unpackNetwork({ home, reported }: Site): Promise<void> {
  mkdirSync(home);
  const { transactions } = await unpackReleased('format-1', home);
  reported.push(...transactions);
}

const trustCopies = { VERBATIM_COPIED_FOLDER: 'vote' };

/** A command that changes the config, under load. */
const change = (command: Command): Scenario => ({
  prepare: startWithLoad,
  run: (site) => site.network(command(site)),
  command,
});

const nextModels = { byzantine: 'hybrid', hybrid: 'crash', crash: 'hybrid' } as const;

/** The fewest orderers without which the others are no quorum. */
const tooMany = ({ ids, faultModel }: Site): number[] => ids.slice(faultModel.quorum - 1);

export const scenarios: Readonly<Record<string, Scenario>> = {
  /** A new network, until its first transaction is certified. */
  first: {
    async run(site) {
      await site.network('up');
      const load = new TransactionLoad(openNetwork(site.home), site.reported);
      await load.stop();
    },
  },
  /** Half of the clients take a decision as their answer, in `byzantine` mostly one of the fast path. */
  load: {
    prepare: (site) => site.network('up'),
    run: (site) => submitSome(site, ['decided', 'certified']),
  },
  /** Orderers are restored from snapshots of their disks. */
  snapshots: {
    prepare: (site) => site.network('up'),
    run: submitSome,
    restoresOrderers: true,
    // An orderer does not notice that its disk was replaced by a snapshot.
    environment: trustCopies,
  },
  add: change(() => 'add'),
  replace: change(() => 'replace 2'),
  rekey: change(() => 'rekey 2'),
  model: change(({ faultModel }) => `settings faultModel=${nextModels[faultModel.name]}`),
  /** The administrator lets the orderers continue after they have lost their votes. */
  restart: restart(
    () => 'restart',
    ({ home, ids }) => {
      for (const id of ids) remove(join(ordererHome(home, id), 'journal'));
    },
  ),
  /** The same, with new orderers in place of lost ones. */
  lost: restart(
    (site) => `restart --replace ${tooMany(site).join(' ')}`,
    (site) => {
      for (const id of tooMany(site)) {
        remove(ordererHome(site.home, id));
        if (site.faultModel.name === 'hybrid') remove(counterHome(site.home, id));
      }
    },
  ),
  /** The start after a power cut is cut, too. */
  recovery: {
    async prepare(site) {
      await site.network('up');
      await submitSome(site);
      await site.cutPower();
    },
    run: (site) => site.network('up'),
  },
  /** The first start of today's version with what an earlier one stored. */
  upgrade: {
    async prepare(site) {
      await unpackNetwork(site);
      await makeDurable(site.home);
    },
    run: (site) => site.network('up'),
    isOfEarlierVersion: true,
    environment: trustCopies,
  },
  /** Folders that were restored from a backup a moment ago. */
  backup: {
    async prepare(site) {
      await unpackNetwork(site);
      await makeDurable(networkFile(site.home));
      await site.network('up');
    },
    run: submitSome,
    isOfEarlierVersion: true,
    environment: trustCopies,
  },
};
