import t from 'tap';
import { openClient } from '../../cli/client/readers.ts';
import { serveLog } from '../proofs/served-log.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

t.test('get checkpoint: verifies also on a machine without block 0', async (t) => {
  const chain = new SignedChain(4, 1.7e12, { proofs: true });
  chain.extend('a', 'b');
  const { urls, orderers } = await serveLog(t, chain);
  const { main, log } = orderers[0]!;
  const forged = String(await log.readCheckpoint()).replace('\n3\n', '\n9\n');
  Object.assign(main, { transparencyLog: { readCheckpoint: async () => forged } });
  Object.assign(process.env, { VERBATIM_HOME: await makeTempFolder(t), VERBATIM_API: urls.join() });
  t.match(await (await openClient()).checkpoint(), '\n3\n');
});
