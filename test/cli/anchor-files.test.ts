/** An anchor that the operator has put in the place of block 0 must never turn into that block again. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { rootOf } from '../../client/light/configs.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { encodeAnchor } from '../../ledger/verify/anchor.ts';
import { verbatim } from '../networks/command-line.ts';
import { unpackReleased } from '../networks/released-network.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

/** Returns the text of the anchor. */
function replaceByAnchor(file: string): string {
  writeFileSync(file, encodeAnchor(rootOf(nodeCrypto, readFileSync(file))));
  return readFileSync(file, 'utf8');
}

const runIn = (home: string, ...args: string[]) => verbatim(args, { VERBATIM_HOME: home });

t.test("restore and scrub: keep a further channel's anchor, also a damaged one", async (t) => {
  const home = await makeTempFolder(t);
  await unpackReleased('format-10', home);
  const [file, backup] = [join(home, 'orderer1/channels/second/genesis.block'), join(home, 'b')];
  t.match(await runIn(home, 'backup', backup), { code: 0 });
  const anchor = replaceByAnchor(file);
  t.match(await runIn(home, 'restore', backup), { code: 0 });
  t.equal(readFileSync(file, 'utf8'), anchor);

  writeFileSync(file, anchor.slice(0, 500));
  t.match(await runIn(home, 'scrub'), {
    code: 6,
    stderr: /genesis.block.* is a damaged trust anchor/,
  });
  t.equal(readFileSync(file, 'utf8'), anchor.slice(0, 500));
});

t.test('commands: work with an anchor, and stop at a damaged one', async (t) => {
  const home = join(await makeTempFolder(t), 'home');
  t.match(await runIn(home, 'network', 'init', '--orderers', '1'), { code: 0 });
  const anchor = replaceByAnchor(join(home, 'genesis.block'));
  t.match(await runIn(home, 'network', 'access', 'clients'), { code: 0 });
  t.match(readFileSync(join(home, 'client/token'), 'utf8'), /^vbk_/, 'no orderer gets the token');

  writeFileSync(join(home, 'genesis.block'), anchor.slice(0, 500));
  t.match(await runIn(home, 'get', 'header', '1'), { code: 3, stderr: /anchor is cut off/ });
});
