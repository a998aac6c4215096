/** Founds a consortium with the commands, on loopback. Each party has a home and a real orderer of its own. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Test } from 'tap';
import { addressesAt, provideCard } from '../../cli/consortium/install.ts';
import { provideKey } from '../../cli/machine/durable-files.ts';
import { pidFileIn } from '../../cli/machine/launch.ts';
import { listOrdererFolders } from '../../cli/machine/orderer-folder.ts';
import { stopProcess } from '../../cli/machine/processes.ts';
import { ownCardFile } from '../../cli/network/home.ts';
import type { CommandResult } from '../support/programs.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { verbatim } from './command-line.ts';
import { reserveBasePort } from './ports.ts';

export type Server = {
  readonly name: string;
  readonly home: string;
  /** The files of its card, and of the member's private key. */
  readonly card: string;
  readonly key: string;
  readonly apiPort: number;
  readonly transportPort: number;
  readonly url: string;
  run(args: readonly string[], input?: string): Promise<CommandResult>;
  /** Returns the output. Throws unless the command succeeds. */
  require(args: readonly string[], input?: string): Promise<string>;
  /** `run(['join'])` starts the orderer again. */
  kill(): Promise<void>;
};

/** The flags with which an orderer moves to this server. */
export const addressOf = ({ apiPort, transportPort }: Server): string[] =>
  `--host 127.0.0.1 --api-port ${apiPort} --transport-port ${transportPort}`.split(' ');

/** Each server takes two ports, so there is room for eight. */
export async function createServers(t: Test) {
  const folder = await makeTempFolder(t);
  const basePort = await reserveBasePort(t);
  let [serverCount, proposalCount] = [0, 0];

  /** A home with a card, and no orderer yet. `key`: that of a member which has another server already. */
  async function addServer(name: string, key?: string): Promise<Server> {
    const apiPort = basePort + 2 * serverCount++;
    const home = join(folder, `${name}-${serverCount}`);
    mkdirSync(home);
    const ports = { apiPort, transportPort: apiPort + 1 };
    const addresses = addressesAt('127.0.0.1', ports);
    const keyFile = key ?? join(home, 'member.pem');
    const memberKey = (await provideKey(keyFile)).publicKeyPem;
    await provideCard(home, { name, addresses, memberKey, hasClient: true });
    const files = { home, card: ownCardFile(home), key: keyFile };
    const server = { name, ...files, ...ports, url: addresses.api, ...commandsIn(home) };
    t.teardown(server.kill);
    return server;
  }

  /** The first of these proposes, and all approve. Returns the file. */
  async function agree(
    args: readonly string[],
    approvers: readonly Pick<Server, 'require' | 'key'>[],
  ): Promise<string> {
    const file = join(folder, `proposal${++proposalCount}`);
    writeFileSync(file, await approvers[0]!.require(['propose', ...args]));
    for (const each of approvers) await each.require(['approve', file, '--yes', '--key', each.key]);
    return file;
  }

  return { folder, addServer, agree };
}

export async function foundConsortium(t: Test, names = ['alpha', 'beta', 'gamma', 'delta']) {
  const { folder, addServer, agree } = await createServers(t);
  const servers = await Promise.all(names.map((name) => addServer(name)));
  const founding = await agree(['network', ...servers.map(({ card }) => card)], servers);
  await Promise.all(servers.map((server) => server.require(['join', founding])));
  await untilReady(servers[0]!, servers.length);
  return { folder, servers, founding, addServer, agree };
}

export function commandsIn(home: string): Pick<Server, 'run' | 'require' | 'kill'> {
  const run: Server['run'] = (args, input) => verbatim(args, { VERBATIM_HOME: home }, input);
  return {
    run,
    async require(args, input) {
      const { code, stdout, stderr } = await run(args, input);
      if (code === 0) return stdout;
      throw new Error(
        `verbatim ${args.join(' ')} in ${home} ended with ${code}: ${stdout}${stderr}`,
      );
    },
    async kill() {
      for (const each of listOrdererFolders(home)) await stopProcess(pidFileIn(each), 0, 'SIGKILL');
    },
  };
}

/** Waits until `status` on this server shows so many orderers as ready. */
export async function untilReady(server: Pick<Server, 'run'>, count: number): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const { stdout, stderr } = await server.run(['status', '--json']);
    const states: { readiness: string }[] = JSON.parse(stdout || '[]');
    if (states.filter(({ readiness }) => readiness === 'ready').length === count) return;
    if (attempt === 40) throw new Error(`${count} orderers are not ready: ${stdout}${stderr}`);
    await sleep(500);
  }
}
