/** Cards, and the installation of their orderers. No orderer is started. */

import { X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { foundNetwork } from '../../cli/consortium/changes.ts';
import {
  addressesAt,
  installOrderer,
  newOrdererFolder,
  ownSettings,
  provideCard,
  tlsFiles,
} from '../../cli/consortium/install.ts';
import { provideCertificate } from '../../cli/consortium/own-orderer.ts';
import { readFolderConfig } from '../../cli/machine/orderer-folder.ts';
import { parseCardText, readPublicKeyFile } from '../../cli/network/card-file.ts';
import { createGenesisBlock } from '../../cli/network/create-network.ts';
import { caFile } from '../../cli/network/home.ts';
import { type Card, consenterOf } from '../../ledger/consortium/card.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { canonicalPem } from '../../ledger/public-key.ts';
import { preloading, verbatim } from '../networks/command-line.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { parties } from './consortium/proposed-chain.ts';

const content = { name: 'alpha', addresses: addressesAt('192.0.2.1') };

const genesisFor = (card: Card) =>
  createGenesisBlock({
    channel: 'main',
    writers: 'listed',
    consenters: [consenterOf(card, 1, 'OrdererMSP')],
    administrators: [serializedIdentity('ClientMSP', card.clientKey!)],
    clientKey: undefined,
    settings: {
      faultModel: 'byzantine',
      fastPath: true,
      strictBlocks: true,
      hardened: true,
      proofs: true,
    },
  });

t.test('card: bad input creates nothing, and a repeat prints the same card', async (t) => {
  const home = join(await makeTempFolder(t), 'home');
  const card = (...args: string[]) => verbatim(['card', ...args], { VERBATIM_HOME: home });
  t.match(await card('Al pha', '--host', 'a.example'), { code: 2, stderr: /name/ });
  for (const host of ['a.example:8001', '10.0.0.1:8001', 'a;b', '-a', '', '0.0.0.0', '10.0.0.999'])
    t.throws(() => addressesAt(host), /host/, host);
  t.notOk(existsSync(home));
  const { stdout } = await card('alpha', '--host', 'fd00::1');
  t.match(parseCardText(stdout), { addresses: { api: 'https://[fd00::1]:8001' } });
  t.equal((await card('alpha', '--host', 'fd00::1')).stdout, stdout);
  t.match(parseCardText(stdout + stdout.replace(/^/gm, '> ')), { name: 'alpha' });
  t.match(parseCardText(stdout + (await card('beta', '--host', 'fd00::1')).stdout), /2 cards/);
});

t.test("card: a member's public key survives mail, and a private one is named", async (t) => {
  const file = join(await makeTempFolder(t), 'member.pub');
  for (const algorithm of ['ed25519', 'p256'] as const) {
    const { signer, privateKeyPem } = generateSigner(algorithm);
    const pem = signer.publicKeyPem;
    for (const text of [
      `Hello,\n${pem.replace(/^/gm, '>\u00a0')}\n-- \nAnna`,
      pem.replaceAll('=', '=3D'),
      pem.replaceAll('\n', ' '),
    ]) {
      writeFileSync(file, text);
      t.equal(readPublicKeyFile(file), canonicalPem(pem));
    }
    writeFileSync(file, privateKeyPem);
    t.throws(() => readPublicKeyFile(file), /has a private key/);
  }
});

t.test('propose network: names too few cards, and a card that is given twice', async (t) => {
  const cards = parties.map(({ card }) => card);
  t.throws(() => foundNetwork('main', cards.slice(0, 3)), /at least 4 founders.*there are 3/);
  t.throws(() => foundNetwork('main', [...cards, cards[1]!]), /two cards .* beta/);
});

t.test('installation: a key gets one folder, for one number and one chain', async (t) => {
  const home = await makeTempFolder(t);
  const card = await provideCard(home, { ...content, hasClient: true });
  const installation = { card, settings: ownSettings(card, 1), roots: [genesisFor(card)] };
  // An interrupted command has left this.
  mkdirSync(join(newOrdererFolder(home), 'ledger'));
  const folder = await installOrderer(home, installation);
  t.match(readFolderConfig(folder).api.listen.host, /^(0\.0\.0\.0|::)$/, 'as behind a router');
  writeFileSync(join(folder, 'mark'), '');
  await installOrderer(home, installation);
  for (const other of [{ roots: [genesisFor(card)] }, { settings: ownSettings(card, 2) }])
    await t.rejects(installOrderer(home, { ...installation, ...other }), /--new-orderer/);
  t.equal((await provideCard(home, content)).ordererKey, card.ordererKey);

  const next = await provideCard(home, { ...content, isNewOrderer: true });
  await installOrderer(home, { ...installation, card: next });
  t.ok(existsSync(join(`${folder}.old`, 'mark')), 'a replaced folder is kept');
});

t.test('card: is not made on a machine that cannot load the addon', async (t) => {
  const home = join(await makeTempFolder(t), 'home');
  const withoutAddon = preloading(`const { dlopen } = process;
    process.dlopen = (...args) => {
      if (args[1].endsWith('rdma.node')) throw new Error('GLIBC_2.34 not found');
      dlopen(...args);
    };`);
  t.match(
    await verbatim(['card', 'alpha', '--host', 'a.example'], {
      VERBATIM_HOME: home,
      ...withoutAddon,
    }),
    {
      code: 3,
      stderr: /addon does not load: GLIBC_2.34 not found/,
    },
  );
  t.notOk(existsSync(home));
});

t.test(
  'installation: replaces certificates that were made while the clock was ahead',
  async (t) => {
    const home = await makeTempFolder(t);
    const card = await provideCard(home, content);
    const nowMs = Date.now();
    const clock = t.intercept(Date, 'now', { value: () => nowMs + 3_600_000 });
    await provideCertificate(home, card, card.addresses.api);
    clock.restore();
    t.capture(console, 'error');
    await provideCertificate(home, card, card.addresses.api);
    const [ca, own] = [caFile(home), tlsFiles(home).certificateFile].map(
      (file) => new X509Certificate(readFileSync(file)),
    );
    t.ok([ca!, own!].every(({ validFrom }) => Date.parse(validFrom) < nowMs));
    t.ok(own!.verify(ca!.publicKey));
  },
);
