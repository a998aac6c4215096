/** A network on `tcp` whose four orderers run on simulated hosts of their own. */
import { type ChildProcess, spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeHosts } from '../support/network-namespaces.ts';
import { verbatim } from './command-line.ts';
import { reservePlace } from './network.ts';
import type { Owner } from './ports.ts';

export const ids = [1, 2, 3, 4];

export type State = {
  readonly id: number;
  readonly role?: string;
  readonly view?: string;
  readonly readiness: string;
};

/** The primary of the latest view. A disconnected orderer may still claim to be one of an earlier view. */
export const primaryOf = (states: readonly State[]): State =>
  states
    .filter(({ role }) => role === 'primary')
    .sort((a, b) => Number(b.view) - Number(a.view))[0]!;

/** `program`: that of the orderers, for a comparison with another version. */
export async function startHostedNetwork(
  owner: Owner,
  { roundTripMs = 0, program = join(import.meta.dirname, '../../orderer/main.js') } = {},
) {
  const hosts = await makeHosts(owner, ids.length, roundTripMs);
  const client = hosts.pop()!;
  const { home } = await reservePlace(owner);
  const hostOf = (id: number) => hosts[id - 1]!;
  const apiOf = (id: number): string => `${hostOf(id).address}:8001`;
  const tryRun = (args: string, targets: readonly number[] = ids, input = '') => {
    const environment = { VERBATIM_HOME: home, VERBATIM_API: targets.map(apiOf).join(',') };
    return verbatim(args.split(' '), environment, input, client.commandPrefix);
  };
  /** Resolves when these orderers are ready and one of them is the primary. */
  const waitUntilReady = async (targets = ids): Promise<State[]> => {
    for (;;) {
      const { stdout } = await tryRun('status --json', targets);
      const states: State[] = JSON.parse(stdout || '[{}]');
      const hasPrimary = states.some(({ role }) => role === 'primary');
      if (hasPrimary && states.every(({ readiness }) => readiness === 'ready')) return states;
    }
  };
  const orderers = new Map<number, ChildProcess>();
  const start = (id: number): void => {
    const args = [process.execPath, program, '--home', join(home, `orderer${id}`)];
    const [first, ...rest] = [...hostOf(id).commandPrefix, ...args];
    orderers.set(id, spawn(first!, rest, { stdio: 'ignore' }));
  };
  const kill = (id: number) => orderers.get(id)?.kill('SIGKILL');
  owner.teardown(() => ids.map(kill));

  const { code, stderr } = await tryRun('network init --provider tcp --access clients');
  if (code !== 0) throw new Error(stderr);
  const endpoints = Object.fromEntries(ids.map((id) => [id, `http://${apiOf(id)}`]));
  const addresses = Object.fromEntries(ids.map((id) => [id, `${hostOf(id).address}:7001`]));
  for (const id of ids) {
    const file = join(home, `orderer${id}`, 'orderer.json');
    const settings = {
      ...JSON.parse(readFileSync(file, 'utf8')),
      api: { access: 'clients', listen: apiOf(id), signForClients: true, endpoints },
      transport: { provider: 'tcp', addresses },
    };
    writeFileSync(file, JSON.stringify(settings));
    start(id);
  }
  const token = readFileSync(join(home, 'client/token'), 'utf8').trim();
  return { home, token, client, hostOf, apiOf, tryRun, waitUntilReady, start, kill };
}

export type HostedNetwork = Awaited<ReturnType<typeof startHostedNetwork>>;
