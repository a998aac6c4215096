/** The files of a consortium in stored format 19 (first commit 46316a8d), read by today's code. */
import { strict as assert } from 'node:assert';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import t from 'tap';
import { followChains } from '../../../cli/consortium/chains.ts';
import { readProposal } from '../../../cli/consortium/proposal-file.ts';
import { completeBlock } from '../../../cli/consortium/restart-parts.ts';
import { readRestart } from '../../../cli/consortium/restart-terms.ts';
import { readCard } from '../../../cli/network/card-file.ts';
import { identityOfToken } from '../../../client/transport/key-connection.ts';
import { parseBlock } from '../../../ledger/block.ts';
import { channelConfig, timeOfBlock } from '../../../ledger/config/config.ts';
import { tallyApprovals } from '../../../ledger/consortium/approvals.ts';
import { foundingBlock } from '../../../ledger/consortium/founding.ts';
import { parseTerms } from '../../../ledger/consortium/terms.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { validateUpdate } from '../../../ledger/updates/update.ts';
import { anchorId, readAnchor } from '../../../ledger/verify/anchor.ts';
import { readIntroduction } from '../../../orderer/files/introduction.ts';
import { verbatim } from '../../networks/command-line.ts';
import { root } from '../../support/sources.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';

const folder = await makeTempFolder(t);
const pathOf = (name: string): string => join(folder, name);
const packed = readFileSync(join(root, 'test/vectors/released/consortium-19.json.br'));
const files: Record<string, string> = JSON.parse(brotliDecompressSync(packed).toString());
for (const [name, content] of Object.entries(files)) writeFileSync(pathOf(name), content, 'base64');
const { config, configs } = readAnchor(nodeCrypto, readFileSync(pathOf('main.anchor')));
const environment = { VERBATIM_HOME: pathOf('home') };

t.test('format 19: the proposals give the blocks of the anchor', async (t) => {
  t.equal(anchorId(config), '1e695c3b0537c4e68b7dde1ead37e451ce899801');
  t.equal(readCard(pathOf('card')).memberKey, config.consortium!.members[0]!.key);
  const founding = readProposal([pathOf('founding')]);
  const terms = parseTerms(nodeCrypto, founding.terms);
  assert(typeof terms !== 'string');
  t.equal(tallyApprovals(nodeCrypto, undefined, terms, founding.approvals).valid.length, 4);
  t.strictSame(channelConfig(nodeCrypto, foundingBlock(nodeCrypto, terms)).hash, configs[0]!.hash);
  const proposal = readProposal([pathOf('restart')]);
  const chains = followChains(proposal, [pathOf('early.anchor')]);
  const restart = readRestart(nodeCrypto, proposal, chains);
  t.strictSame(completeBlock(restart, restart.stopped[0]!).hash, configs[3]!.hash);
});

t.test('format 19: an agreed change and an own change stay valid', async (t) => {
  for (const { bytes, previous } of configs.slice(1, 3)) {
    const block = parseBlock(bytes)!;
    const verdict = validateUpdate(nodeCrypto, previous!.bytes, block.data[0]!, timeOfBlock(block));
    t.equal(verdict.kind, 'update');
  }
});

t.test('format 19: a receipt verifies across restarts', async (t) => {
  const args = ['verify', 'receipt', pathOf('receipt'), '--genesis', pathOf('early.anchor')];
  const stdout = /block 6, index 0.*restart in block 4.* by alpha, beta, delta/s;
  t.match(await verbatim(args, environment), { code: 0, stdout });
});

t.test("format 19: a member's backup is restored, and its token fits", async (t) => {
  const stdout = /blocks 0 to 6 of channel "main", blocks 0 to 3 of channel "trade"/;
  t.match(await verbatim(['restore', pathOf('backup')], environment), { code: 0, stdout });
  t.equal(readIntroduction(pathOf('home/orderer1'))?.urls['4'], 'https://127.0.0.4:8001');
  const { id } = identityOfToken(readFileSync(pathOf('token'), 'utf8').trim())!;
  t.match(readFileSync(pathOf('home/clients.json'), 'utf8'), `"key:${id}"`);
});
