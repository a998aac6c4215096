/** A network that `verbatim network up` has created, under steady load, for tests of its commands. */
import { join } from 'node:path';
import type { Test } from 'tap';
import { toHex } from '../../base/text.ts';
import { auditNetwork } from '../../bench/rest/audit.ts';
import { pidFileIn } from '../../cli/machine/launch.ts';
import { findFreeBasePort } from '../../cli/machine/ports.ts';
import { stopProcess } from '../../cli/machine/processes.ts';
import { openNetwork } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { computeEnvelopeId } from '../../ledger/envelope.ts';
import { ClientLoad } from '../networks/client-load.ts';
import { verbatim } from '../networks/command-line.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

export async function startLoadedNetwork(t: Test, flags: string) {
  const home = join(await makeTempFolder(t), 'home');
  const environment = {
    VERBATIM_HOME: home,
    VERBATIM_BASE_PORT: String(await findFreeBasePort(5)),
  };
  const run = (words: string, input?: string) => verbatim(words.split(' '), environment, input);
  t.teardown(() => run('network down'));
  /** Runs a command, expects that it succeeds, and returns its output. */
  const succeed = async (t: Test, words: string, input?: string): Promise<string> => {
    const { code, stdout, stderr } = await run(words, input);
    t.equal(code, 0, `${words}: ${stderr}`);
    return stdout;
  };
  await succeed(t, `network up ${flags}`);
  const network = openNetwork(home);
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

/** Kills the orderers and counters of these folders at once. */
export async function kill(...folders: readonly string[]): Promise<void> {
  await Promise.all(folders.map((folder) => stopProcess(pidFileIn(folder), 0, 'SIGKILL')));
}
