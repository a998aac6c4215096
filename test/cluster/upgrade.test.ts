/** Orderers are replaced by a made-up next version one by one, while clients submit transactions. */

import { readFileSync, rmSync } from 'node:fs';
import t from 'tap';
import type { ClusterJson } from '../../api/json-types.ts';
import { waitUntilAllVote } from '../../bench/rest/failover.ts';
import { startBenchNetwork } from '../../bench/rest/network.ts';
import { apiUrl } from '../../cli/network/home.ts';
import { ordererProgram, supervise } from '../../cli/network/orderers.ts';
import { newestProtocol } from '../../orderer/encoding/protocol-versions.ts';
import { buildNextVersion, greetingText, nextProtocol } from '../support/other-versions.ts';
import { operationsPort } from '../support/operations-port.ts';
import { ClientLoad } from './client-load.ts';
import { ServedChains } from './served-chains.ts';

const own = await startBenchNetwork({ writers: 'listed', durability: 'sync', keep: false });
t.teardown(() => own.close());
const { network } = own;
const ids = network.orderers;
const chains = new ServedChains(network);
const load = new ClientLoad(network, chains.onSent);
const next = buildNextVersion();
t.teardown(() => rmSync(next.folder, { recursive: true }));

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

/** The protocols that an orderer speaks with each other one, and the newest that it knows. */
async function protocolsOf(id: number): Promise<number[]> {
  const cluster = JSON.parse(await get(`${apiUrl(network, id)}/v1/cluster`)) as ClusterJson;
  return cluster.members.map(({ protocol }) => protocol);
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

t.test('upgrade: each pair speaks the newest protocol that both know', async (t) => {
  for (const [upgraded, id] of ids.entries()) {
    await restart(id, next.program);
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
