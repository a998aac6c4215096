/** The commands that start orderers, or change a network while it runs. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { fingerprintOf } from '../../cli/channel/writers.ts';
import { findNodeProcesses } from '../../cli/machine/processes.ts';
import { openNetwork } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { commandLine } from '../support/command-line.ts';
import type { Site, Table } from './site.ts';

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
  const line = site.expand('coordination start --listen 127.0.0.1:% --snapshots @/gateway');
  const gateway = spawn(process.execPath, [commandLine, ...line.split(' ')], {
    env: { ...process.env, ...site.environment },
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  const exited = once(gateway, 'exit');
  try {
    await Promise.race([once(gateway.stdout, 'data'), exited]);
    await site.require('coordination create /greeting hello --server 127.0.0.1:%');
  } finally {
    gateway.kill('SIGINT');
    await exited;
  }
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
    { line: 'network limit 1' },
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
    {
      line: 'network rekey 1',
      check: async (t, site) =>
        t.match(
          await site.require('network writers'),
          fingerprintIn(site, 'home/orderer1/key.pem'),
        ),
    },
    { line: 'network add', changes: ['+orderer5'], check: hasOrderers(1, 2, 3, 4, 5) },
    { line: 'network remove 5', check: hasOrderers(1, 2, 3, 4) },
    { line: 'network replace 2', changes: ['+orderer2.old'], check: hasOrderers(1, 2, 3, 4) },
    {
      line: 'network down',
      prepare: (site) => site.require('backup @/backup'),
      check: (t, { home }) => t.strictSame(findNodeProcesses(home), []),
    },
    {
      line: 'network restart',
      prepare: (site) => site.require('restore @/backup --orderer 1 2 3 4'),
      check: (_, site) => site.require('submit', 'data'),
    },
  ],
};

export const runningTables = [rest];
