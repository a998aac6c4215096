/** The commands that need no running orderer. Their files are compared with those after one whole run. */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hashToken } from '../../api/access/client-list.ts';
import { administratorMspFolder } from '../../cli/fabric/home.ts';
import { readClients } from '../../cli/network/clients.ts';
import { clientsFile } from '../../cli/network/home.ts';
import { readCounter } from '../../counter/process/folder.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { unpackReleased } from '../networks/released-network.ts';
import { TestAuthority } from '../support/test-certificates.ts';
import type { Row, Site, Table } from './site.ts';

const clientRows = (network: string): Row[] => [
  { line: `${network} access clients`, stride: 2 },
  {
    line: `${network} clients add billing --role writer`,
    check: (t, { home }, { stdout }) =>
      t.equal(readClients(clientsFile(home)).get('billing')?.tokenSha256, hashToken(stdout.trim())),
  },
  { line: `${network} clients remove billing` },
  {
    line: `${network} clients renew`,
    check: (t, { home }) =>
      t.equal(
        readClients(clientsFile(home)).get('command-line')?.tokenSha256,
        hashToken(readFileSync(join(home, 'client/token'), 'utf8').trim()),
      ),
  },
];

function writeCertificates({ folder }: Site): void {
  const authority = new TestAuthority();
  const files = { ...authority.issue('orderer'), ca: authority.certificate };
  for (const [name, text] of Object.entries(files))
    writeFileSync(join(folder, name), text, { mode: 0o600 });
}

/** Leaves what a new ext4 volume has. */
function emptyVolume({ home }: Site): void {
  rmSync(home, { recursive: true, force: true });
  mkdirSync(join(home, 'lost+found'), { recursive: true });
}

const settingsOfNetwork: Table = {
  title: 'keys and settings',
  rows: [
    {
      line: 'keygen @/key.pem',
      refusal: /already exists/,
      check: (t, { folder }, { stdout }) =>
        t.equal(stdout, loadIdentity(join(folder, 'key.pem')).publicKeyPem),
    },
    { line: 'network init --hosts 127.0.0.1 --fault-model crash --access clients' },
    { line: 'network address 1 --api 127.0.0.1:% --transport 127.0.0.2:%' },
    { line: 'network init --orderers 3 --fault-model crash', prepare: emptyVolume, stride: 2 },
    ...clientRows('network'),
    {
      line: 'network tls --certificate @/certificate --key @/key --ca @/ca',
      prepare: writeCertificates,
    },
  ],
};

const seedVariables = { VERBATIM_GENESIS: '@/home/genesis.block' };
const hasJournal = ({ folder }: Site, name: string) => existsSync(join(folder, name, 'journal'));

const volumes: Table = {
  title: 'volumes and counters',
  rows: [
    {
      line: 'seed --home @/first --settings @/home/orderer1/orderer.json --records @/records --key @/home/orderer1/key.pem',
      variables: seedVariables,
      async prepare(site) {
        await site.require('network init --orderers 1 --provider tcp');
        mkdirSync(join(site.folder, 'records'));
      },
      check: (t, site) => t.ok(hasJournal(site, 'first')),
    },
    {
      line: 'seed --home @/again --settings @/home/orderer1/orderer.json --records @/records --key @/home/orderer1/key.pem',
      variables: seedVariables,
      stride: 2,
      check: (t, site) => t.notOk(hasJournal(site, 'again'), 'another volume may not vote'),
    },
    {
      line: 'seed --home @/volume --settings @/home/orderer1/orderer.json --card',
      variables: seedVariables,
      prepare: ({ folder }) => mkdirSync(join(folder, 'volume/lost+found'), { recursive: true }),
      check: async (t, site, { stdout }) =>
        t.equal(
          (
            await site.run(
              'seed --home @/volume --settings @/home/orderer1/orderer.json --card',
              seedVariables,
            )
          ).stdout,
          stdout,
        ),
    },
    {
      line: 'seed --home @/volume --settings @/home/orderer1/orderer.json --records @/records',
      variables: seedVariables,
      check: (t, site) => t.ok(hasJournal(site, 'volume'), 'a new key has never voted'),
    },
    {
      line: 'counter create --home @/made',
      refusal: /has a counter already/,
      check(t, { folder }, { stdout }) {
        const { key, instance } = readCounter(join(folder, 'made'));
        t.equal(stdout, `${key}:${instance}\n`);
        writeFileSync(join(folder, 'entry'), stdout);
      },
    },
    {
      line: 'counter seed --home @/seeded --key @/made/key.pem --entry @/entry --records @/records',
      check(t, { folder }) {
        const { key, instance } = readCounter(join(folder, 'seeded'));
        t.equal(readFileSync(join(folder, 'entry'), 'utf8'), `${key}:${instance}\n`);
      },
    },
    {
      line: 'counter renew --home @/seeded --channel main',
      check: (t, { folder }, { stdout }) =>
        t.match(stdout, readCounter(join(folder, 'seeded'), 'main').instance),
    },
  ],
};

const backups: Table = {
  title: 'backups',
  rows: [
    {
      line: 'backup @/backup --orderer 1',
      async prepare({ home }) {
        mkdirSync(home);
        await unpackReleased('format-18', home);
      },
      check: (_, site) => site.require('restore @/backup --check'),
    },
    {
      line: 'scrub --home @/home/orderer2',
      stride: 2,
      prepare: ({ home }) => writeFileSync(join(home, 'genesis.block'), 'damaged'),
    },
    {
      line: 'restore @/backup --orderer 1 2',
      check(t, { home }, { stdout }) {
        t.match(stdout, /orderer1\/replaced-1.*orderer2\/replaced-1.*previous journal/s);
        const previous = readdirSync(join(home, 'orderer1/replaced-1')).sort();
        t.strictSame(previous, ['journal', 'ledger', 'mark', 'tip']);
      },
    },
    {
      line: 'restore @/backup --home @/server/orderer',
      prepare: async (site) => {
        await site.require('backup @/backup --home @/home/orderer3');
      },
    },
    {
      line: 'restore @/backup --orderer 1 2 3 4',
      async prepare(site) {
        await site.require('backup @/backup');
        emptyVolume(site);
      },
      stride: 2,
      check: (t, _, { stdout }) => t.match(stdout, /into orderer1, orderer2, orderer3, orderer4:/),
    },
  ],
};

const update = `--admin OrdererMSP=${administratorMspFolder('@/home')} --config-block @/home/mychannel.block --output @/update`;

const fabric: Table = {
  title: 'settings for Fabric',
  rows: [
    { line: 'fabric network init --orderers 3 --fault-model crash' },
    ...clientRows('fabric network').map((row) => ({ ...row, stride: 2 })),
    { line: `fabric orderer hardened false ${update}` },
    { line: `fabric orderer strict-blocks false ${update}` },
    { line: `fabric orderer fast-path false ${update}` },
  ],
};

export const stoppedTables = [settingsOfNetwork, volumes, backups, fabric];
