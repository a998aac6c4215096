/**
 * Orderers are upgraded one by one while clients submit transactions: from a made-up earlier version
 * to this one, and then to a made-up next one. With `VERBATIM_EARLIER_BUILD`, they begin with the built
 * checkout in that folder.
 */

import { execFile, execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import t from 'tap';
import type { ClusterJson } from '../../api/formats/json-types.ts';
import { version } from '../../base/version.ts';
import { waitUntilAllVote } from '../../bench/rest/failover.ts';
import { fetchConfig } from '../../cli/channel/administration.ts';
import { findAdministrator } from '../../cli/channel/config-change.ts';
import { apiUrl, keyFile, type Network, openNetwork } from '../../cli/network/home.ts';
import { ordererProgram, supervise } from '../../cli/network/orderers.ts';
import { withImpliedSettings } from '../../cli/network/versions.ts';
import { Client } from '../../client/client.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { configOf, configUpdate } from '../../ledger/updates/update.ts';
import { newestProtocol } from '../../orderer/encoding/protocol-versions.ts';
import { ClientLoad } from '../networks/client-load.ts';
import { verbatim } from '../networks/command-line.ts';
import { createNetwork, reservePlace } from '../networks/network.ts';
import { operationsPort } from '../networks/operations-port.ts';
import {
  buildEarlierVersion,
  buildNextVersion,
  greetingText,
  nextProtocol,
} from '../networks/other-versions.ts';
import { until } from '../support/until.ts';
import { ServedChains } from './served-chains.ts';

const nextProgram = await buildNextVersion(t);
const buildFolder = process.env['VERBATIM_EARLIER_BUILD'];
const build = buildFolder === undefined ? undefined : resolve(buildFolder);

/** The other build creates the network itself, because its files may have another format. */
async function createNetworkOf(build: string): Promise<Network> {
  const { home, environment } = await reservePlace(t);
  const args = [join(build, 'out/deploy/cli.js'), 'network', 'init'];
  execFileSync(process.execPath, args, { env: { ...process.env, ...environment } });
  return openNetwork(home);
}

const network = await (build
  ? createNetworkOf(build)
  : createNetwork(t, { fastPath: false, strictBlocks: false, proofs: false }));
const ids = network.orderers;
const earlierProgram = build ? join(build, 'out/orderer/main.js') : await buildEarlierVersion(t);
await supervise(network).launch(ids, { detached: false, program: earlierProgram });
await waitUntilAllVote(network);
const chains = new ServedChains(network);
const load = new ClientLoad(network, chains.onSent);

async function restart(id: number, program: string): Promise<void> {
  await supervise(network).stop([id]);
  await supervise(network).launch(network.orderers, { detached: false, program });
  await waitUntilAllVote(network);
  await load.waitForProgress();
}

async function get(url: string): Promise<string> {
  for (;;) {
    try {
      return await (await fetch(url)).text();
    } catch {
      // An idle connection was to the previous process of this orderer.
    }
  }
}

const clusterOf = async (id: number): Promise<ClusterJson> =>
  JSON.parse(await get(`${apiUrl(network, id)}/v1/cluster`));

const switchSetting = (setting: string, isOn: boolean) =>
  verbatim(['network', 'settings', `${setting}=${isOn}`], { VERBATIM_HOME: network.home });

/** Submits the update that switches a setting on, without the checks of the command line. */
async function submitSwitch(id: number, setting: string): Promise<unknown> {
  const urls = [apiUrl(network, id)];
  const block = (await fetchConfig(urls)).bytes;
  const signer = findAdministrator(configOf(nodeCrypto, block), keyFile(network.home, 'admin'));
  const options = { timestampMs: Date.now(), nonce: randomBytes(24) };
  const update = configUpdate(
    nodeCrypto,
    block,
    { settings: withImpliedSettings({ [setting]: true }) },
    [signer],
    options,
  );
  return new Client({ orderers: urls }).submit(update);
}

/** The protocols that an orderer speaks with each other one, and the newest that it knows. */
async function protocolsOf(id: number): Promise<number[]> {
  return (await clusterOf(id)).members.map(({ protocol }) => protocol);
}

/** Messages that an orderer took for violations of the protocol. */
async function offences(): Promise<string[]> {
  const metrics = await Promise.all(
    ids.map((id) => get(`http://127.0.0.1:${operationsPort(network, id)}/metrics`)),
  );
  return metrics.flatMap((text) =>
    text
      .split('\n')
      .filter((line) =>
        /^verbatim_(offences|suspicions).*malformed|^verbatim_offences_total\{/.test(line),
      ),
  );
}

/** The settings that the earlier version does not know, the newest first, and their records in the journal. */
const known = await clusterOf(1);
const gates = (
  [
    ['hardened', 22],
    ['proofs', 21],
    ['strictBlocks', 18],
    ['fastPath', 12],
  ] as const
).filter(([setting]) => known[setting] === undefined);

t.test('upgrade: an orderer confirms a 404 with orderers of the earlier version', async (t) => {
  await restart(1, ordererProgram);
  const client = new Client({ orderers: [apiUrl(network, 1)] });
  await t.rejects(client.transaction('0'.repeat(64)), { code: 'no-such-transaction' });
});

t.test('upgrade: `status` shows the version of each orderer', async (t) => {
  // Of the released versions, by their protocols. The made-up one has the number of this one.
  const released: Record<number, string> = { 8: '0.3.0', 10: '0.4.0' };
  const own = (await clusterOf(2)).members[1]!;
  const expected = (build && released[own.protocol]) ?? own.version ?? '0.1.0';
  const { stdout } = await verbatim(['status'], { VERBATIM_HOME: network.home });
  t.strictSame(
    stdout.match(/(?<=^\d .* )\d+\.\d+\.\d+(?= )/gm),
    [version, expected, expected, expected],
    stdout,
  );
});

t.test('upgrade: later settings are switched on after the last orderer', async (t) => {
  const environment = { VERBATIM_HOME: network.home };
  for (const id of [2, 3]) await restart(id, ordererProgram);
  for (const [setting] of gates) {
    t.match(await switchSetting(setting, true), { code: 1, stderr: /earlier version: 4\./ });
    await t.rejects(submitSwitch(1, setting), { message: /orderer 4 .*earlier version/ });
  }
  await restart(4, ordererProgram);
  const { stdout: status } = await verbatim(['status'], environment);
  t.equal(/lacks the setting .*hardened=true/s.test(status), gates.length > 0, status);
  for (const [setting] of gates.toReversed()) {
    t.match(await switchSetting(setting, true), {
      code: 0,
      stdout: new RegExp(`^${setting} +true$`, 'm'),
    });
    await waitUntilAllVote(network);
    await load.waitForProgress();
    for (const id of ids) t.equal((await clusterOf(id))[setting], true);
  }
  t.notMatch(await verbatim(['status'], environment), { stdout: /lacks the setting/ });
  if (buildFolder !== undefined) {
    const args = [join(buildFolder, 'deploy/verbatim.mjs'), 'verify', 'chain'];
    const { stdout } = await promisify(execFile)(process.execPath, args, {
      env: { ...process.env, ...environment },
    });
    t.match(stdout, /blocks valid/, 'the earlier command line verifies strict blocks');
  }
  t.strictSame(await offences(), []);
});

t.test(
  'upgrade: an earlier version opens a folder only while these settings are off',
  async (t) => {
    const supervisor = supervise(network);
    for (const [setting, recordKind] of gates) {
      await supervisor.stop([1]);
      await supervisor.launch([1], { detached: false, program: earlierProgram });
      await until(() => !supervisor.isRunning(1));
      t.match(readFileSync(supervisor.logFile(1), 'utf8'), `record of kind ${recordKind}`);
      await restart(1, ordererProgram);
      t.match(await switchSetting(setting, false), { code: 0 });
      await load.waitForProgress();
    }
    await restart(1, earlierProgram);
    t.notMatch(readFileSync(supervisor.logFile(1), 'utf8'), /votes may have been lost/);
  },
);

t.test('upgrade: each pair speaks the newest protocol that both know', async (t) => {
  for (const [upgraded, id] of ids.entries()) {
    await restart(id, nextProgram);
    const isNext = (peer: number): boolean => peer <= upgraded;
    for (const [self, selfId] of ids.entries()) {
      const expected = ids.map((_, peer) =>
        isNext(self) && isNext(peer) ? nextProtocol : newestProtocol,
      );
      t.strictSame(await protocolsOf(selfId), expected, `orderer ${selfId}`);
    }
    t.strictSame(await offences(), []);
  }
  for (const id of ids)
    t.match(
      readFileSync(supervise(network).logFile(id), 'utf8'),
      greetingText,
      'the new message is sent',
    );
});

t.test('upgrade: it can be undone', async (t) => {
  await restart(ids[0]!, ordererProgram);
  t.strictSame(
    await protocolsOf(ids[1]!),
    ids.map((_, peer) => (peer === 0 ? newestProtocol : nextProtocol)),
  );
  t.strictSame(await offences(), []);
  await load.stop();
  t.strictSame(await chains.findViolations(load.certified), []);
});
