/** The commands that start orderers, or change a network while it runs. */
import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { fingerprintOf } from '../../cli/channel/writers.ts';
import { readFolderConfig } from '../../cli/machine/orderer-folder.ts';
import { findNodeProcesses } from '../../cli/machine/processes.ts';
import { openNetwork } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import type { Row, Site, Table } from './site.ts';

const fingerprintIn = ({ folder }: Site, file: string): string =>
  fingerprintOf(loadIdentity(join(folder, file)).publicKeyPem);

/** Checks that exactly these orderers are members, and that exactly their processes run. */
const hasOrderers =
  (...ids: number[]) =>
  (t: Test, { home }: Site): void => {
    const network = openNetwork(home);
    t.strictSame(network.orderers, ids);
    t.strictSame(findNodeProcesses(home).sort(), ids.map(supervise(network).pid).sort());
  };

/** Leaves the snapshot of a gateway in `@/gateway`. */
async function runGateway(site: Site): Promise<void> {
  const gateway = await site.start(
    'coordination start --listen 127.0.0.1:% --snapshots @/gateway',
    '\n',
  );
  await site.require('coordination create /greeting hello --server 127.0.0.1:%');
  await gateway.stop('SIGINT');
}

const newestConfig = (channel: string): string => `newest-config.${channel}.block`;
const ordererNames = [1, 2, 3, 4].map((id) => `+orderer${id}`);

const rest: Table = {
  title: 'a running network',
  hasRunningOrderers: true,
  rows: [
    {
      line: 'network up',
      changes: ['+admin', '+client', '+genesis.block', '+network.json', ...ordererNames],
      check: hasOrderers(1, 2, 3, 4),
    },
    {
      line: 'network writers add --new @/shop.pem',
      changes: [`+${newestConfig('main')}`],
      check: (_, site) => site.require('submit --key @/shop.pem', 'data'),
    },
    {
      line: 'network writers remove @/shop.pem',
      check: async (t, site) =>
        t.notMatch(await site.require('network writers'), fingerprintIn(site, 'shop.pem')),
    },
    {
      line: 'network allow @/shop.pem',
      stride: 2,
      check: async (t, site) =>
        t.match(await site.require('network writers'), fingerprintIn(site, 'shop.pem')),
    },
    {
      line: 'network settings pruning=allowed',
      check: (t, _, { stdout }) => t.match(stdout, /pruning.*allowed/),
    },
    {
      line: 'network limit 1',
      check(t, { home }) {
        for (const id of [1, 2, 3, 4])
          t.equal(readFolderConfig(join(home, `orderer${id}`)).ledger.keepGigabytes, 1);
      },
    },
    {
      line: 'network administrator add-spare @/spare.pub',
      stride: 2,
      prepare: async (site) =>
        writeFileSync(join(site.folder, 'spare.pub'), await site.require('keygen @/spare.pem')),
      check: async (t, site) => t.match(await site.require('network administrator'), /spare/),
    },
    {
      line: 'network administrator remove-spare',
      stride: 2,
      check: async (t, site) => t.notMatch(await site.require('network administrator'), /spare/),
    },
    {
      line: 'tail --position @/position',
      stride: 4,
      check: async (t, site) => t.equal(await site.require('tail --position @/position'), ''),
    },
    {
      line: 'submit --lines -f @/log --idempotency-key log --position @/log.position',
      prepare: ({ folder }) => writeFileSync(join(folder, 'log'), 'first\nsecond\n'),
      check: async (t, site) =>
        t.strictSame(
          (await site.require('get transactions --decode text')).match(/first|second/g),
          ['first', 'second'],
        ),
    },
    {
      line: 'coordination snapshot @/gateway/last-stop.snapshot --snapshots @/installed',
      prepare: runGateway,
      check: (t, { folder }) => t.equal(readdirSync(join(folder, 'installed')).length, 1),
    },
    {
      line: 'network channels add trade',
      changes: ['+channels'],
      check: (_, site) => site.require('submit --channel trade', 'data'),
    },
    {
      line: 'network administrator replace',
      changes: [`+${newestConfig('trade')}`],
      async check(t, site) {
        t.equal(readdirSync(join(site.home, 'admin')).length, 2, 'the key and its predecessor');
        const keys = JSON.parse(await site.require('network administrator list --json'));
        const fingerprint = fingerprintIn(site, 'home/admin/key.pem');
        t.match(keys, [{ fingerprint }, { fingerprint }]);
      },
    },
    {
      line: 'network channels remove trade --yes',
      changes: [`-${newestConfig('trade')}`],
      check: async (t, site) => t.notMatch(await site.require('network channels'), /trade/),
    },
    { line: 'network add', changes: ['+orderer5'], check: hasOrderers(1, 2, 3, 4, 5) },
    { line: 'network remove 5', check: hasOrderers(1, 2, 3, 4) },
    { line: 'network replace 2', changes: ['+orderer2.old'], check: hasOrderers(1, 2, 3, 4) },
    {
      line: 'network down',
      check: (t, { home }) => t.strictSame(findNodeProcesses(home), []),
    },
  ],
};

const foreground: Table = {
  title: 'a network in the foreground',
  hasRunningOrderers: true,
  rows: [
    {
      line: 'network start --provider tcp',
      stopsAt: 'are ready',
      prepare: (site) => site.require('network init --orderers 3 --fault-model crash'),
      check(t, { home }) {
        for (const id of [1, 2, 3])
          t.equal(readFolderConfig(join(home, `orderer${id}`)).transport.provider, 'tcp');
        t.strictSame(findNodeProcesses(home), []);
      },
    },
  ],
};

const isOrdering: NonNullable<Row['check']> = async (t, site) => {
  hasOrderers(1, 2, 3, 4)(t, site);
  await site.require('network status');
  await site.require('submit', 'data');
};

const recovery: Table = {
  title: 'the recovery of a network',
  hasRunningOrderers: true,
  rows: [
    {
      line: 'restore @/backup --orderer 1 2 3 4',
      stride: 8,
      async prepare(site) {
        for (const line of [
          'network up',
          'backup @/backup',
          'network rekey 1',
          'network replace 2',
          'network down',
        ])
          await site.require(line);
      },
      check: (t, { home }) =>
        t.strictSame(
          [1, 2, 3, 4].filter((id) => existsSync(join(home, `orderer${id}/key.pem.earlier`))),
          [1, 2],
          'the orderers with new keys also get those that the backup lists',
        ),
    },
    { line: 'network restart', check: isOrdering },
    {
      line: 'network rekey 1',
      async check(t, site) {
        t.notOk(existsSync(join(site.home, 'orderer1/key.pem.earlier')));
        t.match(
          await site.require('network writers'),
          fingerprintIn(site, 'home/orderer1/key.pem'),
        );
      },
    },
    {
      line: 'network restart --replace 3 4',
      async prepare(site) {
        await site.require('network down');
        for (const id of [3, 4]) rmSync(join(site.home, `orderer${id}`), { recursive: true });
      },
      changes: ['+orderer3', '+orderer4'],
      check: isOrdering,
    },
  ],
};

const hybrid: Table = {
  title: 'a network with counters',
  hasRunningOrderers: true,
  rows: [
    {
      line: 'network up --fault-model hybrid',
      changes: [
        '+admin',
        '+client',
        '+genesis.block',
        '+network.json',
        ...[1, 2, 3].flatMap((id) => [`+counter${id}`, `+orderer${id}`]),
      ],
      check: (t, { home }) => t.equal(findNodeProcesses(home).length, 6),
    },
    {
      line: 'network channels add trade',
      changes: ['+channels'],
      check: (_, site) => site.require('submit --channel trade', 'data'),
    },
    {
      line: 'network settings faultModel=crash --yes',
      changes: [`+${newestConfig('main')}`],
      check: async (t, site) => t.match(await site.require('network status'), /Fault model: crash/),
    },
  ],
};

export const runningTables = [rest];
export const recoveryTables = [recovery, hybrid, foreground];
