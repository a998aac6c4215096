/** A network under steady load, for tests of its commands. */

import type { Test } from 'tap';
import { toHex } from '../../base/text.ts';
import { auditNetwork } from '../../bench/rest/audit.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { computeEnvelopeId } from '../../ledger/envelope.ts';
import { ClientLoad } from '../networks/client-load.ts';
import { verbatim } from '../networks/command-line.ts';
import { startNetwork, type TestNetworkOptions } from '../networks/network.ts';

export async function startLoadedNetwork(t: Test, options: TestNetworkOptions) {
  const network = await startNetwork(t, options);
  const environment = { VERBATIM_HOME: network.home };
  const run = (words: string, input?: string) => verbatim(words.split(' '), environment, input);
  /** Runs a command, expects that it succeeds, and returns its output. */
  const succeed = async (t: Test, words: string, input?: string): Promise<string> => {
    const { code, stdout, stderr } = await run(words, input);
    t.equal(code, 0, `${words}: ${stderr}`);
    return stdout;
  };
  const load = new ClientLoad(network, () => {});
  const certifiedIds = (): string[] =>
    load.certified.map((envelope) => toHex(computeEnvelopeId(nodeCrypto.sha256, envelope)));
  /** Expects one valid chain at all orderers, with each certified transaction once. */
  const audit = async (t: Test): Promise<void> => {
    await load.stop();
    await supervise(network).waitUntilReady();
    t.match(await auditNetwork(network, certifiedIds()), { transactions: Number });
  };
  return { network, load, run, succeed, audit };
}
