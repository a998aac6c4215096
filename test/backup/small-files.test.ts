import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import t from 'tap';
import { basesOf, chooseFiles, listSmallFiles } from '../../cli/backup/small-files.ts';
import { counterFolder, ordererFolder } from '../../cli/fabric/home.ts';
import { counterHome, ordererHome } from '../../cli/network/home.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

for (const [kind, ordererOf, counterOf, settings] of [
  ['rest', ordererHome, counterHome, 'orderer.json'],
  ['fabric', ordererFolder, counterFolder, 'orderer.yaml'],
] as const) {
  t.test(`backup: has no file of a counter, in a network of the kind ${kind}`, async (t) => {
    const home = await makeTempFolder(t);
    const [orderer, counter] = [ordererOf(home, 1), counterOf(home, 1)];
    for (const file of [
      join(orderer, settings),
      join(counter, 'key.pem'),
      join(counter, 'state'),
    ]) {
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, '');
    }
    t.strictSame(
      listSmallFiles(
        kind,
        basesOf({ kind, home: orderer, network: { kind, home, orderers: new Map() } }),
      ).map(({ path }) => path),
      [settings, relative(home, join(orderer, settings))],
    );
  });
}

t.test("backup: has no member's key under any name, and on request no secret", async (t) => {
  const home = await makeTempFolder(t);
  const [member, other] = [generateSigner('p256'), generateSigner('ed25519')];
  const files = {
    'orderer1/key.pem': other.privateKeyPem,
    'orderer1/next.pem': other.privateKeyPem,
    'orderer1/orderer.json': '{}',
    'anchors/main.anchor': '',
    card: '',
    'client/key.pem': member.privateKeyPem,
    'client/token': 'token',
    'member.pem': member.privateKeyPem,
  };
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(home, path)), { recursive: true });
    writeFileSync(join(home, path), content);
  }
  const source = { kind: 'rest', home: ordererHome(home, 1) } as const;
  const choose = (withoutKeys: boolean) =>
    chooseFiles(source, [member.signer.publicKeyPem], withoutKeys).taken.map(({ path }) => path);
  t.strictSame(choose(true), ['orderer.json', 'anchors/main.anchor', 'card']);
  t.strictSame(choose(false), ['key.pem', ...choose(true), 'client/token']);
});
