/** The commands that start orderers for Fabric, or change their network while it runs. */
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { channelFolder, openFabricNetwork } from '../../cli/fabric/home.ts';
import type { Row, Site, Table } from './site.ts';

const hasFabricOrderers =
  (...ids: number[]) =>
  async (t: Test, site: Site): Promise<void> => {
    t.strictSame(openFabricNetwork(site.home).orderers, ids);
    await site.require('fabric network status');
  };

const listFabricFolders = ({ home }: Site): string[] =>
  readdirSync(join(home, 'organizations/ordererOrganizations/example.com/orderers'))
    .map((name) => name.replace('.example.com', ''))
    .sort();

const hasFabricFolders =
  (ids: number[], further: string[]): NonNullable<Row['check']> =>
  (t, site) => {
    t.strictSame(listFabricFolders(site), [...ids.map((id) => `orderer${id}`), ...further].sort());
    return hasFabricOrderers(...ids)(t, site);
  };

const fabricNames = ['+fabric-network.json', '+mychannel.block', '+organizations'];

const fabric: Table = {
  title: 'a running network for Fabric',
  hasRunningOrderers: true,
  rows: [
    {
      line: 'fabric network up --peer-port %',
      stride: 3,
      changes: fabricNames,
      check: hasFabricFolders([1, 2, 3, 4], []),
    },
    { line: 'fabric orderer add', check: hasFabricFolders([1, 2, 3, 4, 5], []) },
    { line: 'fabric orderer remove 5', check: hasFabricFolders([1, 2, 3, 4], ['orderer5.old']) },
    {
      line: 'fabric orderer replace 2',
      check: hasFabricFolders([1, 2, 3, 4], ['orderer2.old', 'orderer5.old']),
    },
    {
      line: 'fabric network down',
      stride: 3,
      prepare: (site) => site.require('backup @/backup'),
      check: async (t, site) =>
        t.notMatch((await site.run('fabric network status')).stdout, /ready/),
    },
    {
      line: 'restore @/backup --home @/home',
      stride: 16,
      prepare: ({ home }) => rmSync(home, { recursive: true }),
      changes: fabricNames,
      check(t, { home }) {
        for (const id of [1, 2, 3, 4]) t.ok(existsSync(channelFolder(home, id, 'mychannel')));
      },
    },
    {
      line: 'fabric network restart --yes --without-peers',
      stride: 2,
      check: hasFabricOrderers(1, 2, 3, 4),
    },
    {
      line: 'fabric orderer fault-model crash',
      check: (t, { home }) =>
        t.match(readFileSync(join(home, 'fabric-network.json'), 'utf8'), /"faultModel": "crash"/),
    },
  ],
};

export const fabricTables = [fabric];
