/** A faulty member makes up chains for the new server of alpha, whose machine is lost. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { saveOwnAnchor } from '../../../cli/client/anchors.ts';
import { provideCard } from '../../../cli/consortium/install.ts';
import { approveRestart, restartedConfigs } from '../../../cli/consortium/restart.ts';
import {
  draftRestart,
  laterConfigsMax,
  readRestart,
  requireCurrent,
} from '../../../cli/consortium/restart-terms.ts';
import { rootOf, type VerifiedConfig } from '../../../client/light/configs.ts';
import { encodeConfig } from '../../../ledger/config/encode-config.ts';
import { encodeFirstBlock } from '../../../ledger/config/first-block.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { ProposedChain, parties } from './proposed-chain.ts';

const { config: model } = new ProposedChain();

/** Without `further`, the channel has an owner. */
function found(channel: string, further?: readonly VerifiedConfig[]): VerifiedConfig {
  const channels = further?.map((each) => ({ name: each.channel, genesis: each.hash }));
  const consortium = channels && { ...model.consortium!, channels };
  const head = { channel, timestampMs: 0, nonce: new Uint8Array(24) };
  return rootOf(nodeCrypto, encodeFirstBlock(head, encodeConfig({ ...model, consortium })));
}

t.test('restart: a new server takes only chains that anchors of the members prove', async (t) => {
  const folder = await makeTempFolder(t);
  const [home, key] = [join(folder, 'home'), join(folder, 'member.pem')];
  process.env['VERBATIM_HOME'] = home;
  t.capture(console, 'log');
  writeFileSync(key, parties[0]!.privateKeyPem, { mode: 0o600 });
  const { name, memberKey, addresses } = parties[0]!.card;
  const card = await provideCard(home, { name, memberKey, addresses });
  const [converted, added] = [found('old'), found('new', [])];
  const config = found('trade', [converted, added]);
  const end = { config, height: 1, tip: '', newestBlock: config.bytes };
  const survey = { ...end, members: [], holders: [], missing: [], problems: [], followers: [] };
  const draft = (configs: VerifiedConfig[]) => draftRestart(configs, [survey], [card], 1e14);
  const approve = (...configs: VerifiedConfig[]) =>
    approveRestart(draft(configs), join(folder, 'p'), { key, yes: true });

  t.throws(() => restartedConfigs(draft([config])), /alpha must confirm/);
  await t.rejects(approve(config), /no trust anchor of trade/);
  await saveOwnAnchor(config);
  await t.rejects(approve(found('fake', [config]), config), /no trust anchor of fake/);
  await t.rejects(approve(config, converted), /former owner/);
  await approve(config, added);
});

t.test(
  'restart: a proposal is outdated if a statement cannot carry the later configs',
  async (t) => {
    const chain = new ProposedChain();
    const shown = chain.config;
    const end = { config: shown, height: 1, tip: '', newestBlock: shown.bytes };
    const survey = { ...end, members: [], holders: [], missing: [], problems: [], followers: [] };
    const base = { shown, config: shown, root: shown };
    const terms = readRestart(nodeCrypto, draftRestart([shown], [survey], [], 1e14), [base]);
    for (let count = 0; count < laterConfigsMax; count++) chain.moveOn();
    t.doesNotThrow(() => requireCurrent(terms, base, chain.config));
    chain.moveOn();
    t.throws(() => requireCurrent(terms, base, chain.config), /outdated.*101 configs since/);
  },
);
