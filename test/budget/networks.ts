/** The default networks for REST and for Fabric with the probe in each orderer, and their clients. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { broadcast, deliver } from '../../bench/fabric/calls.ts';
import { Envelopes } from '../../bench/fabric/envelopes.ts';
import { clientIdentity, createNetwork, hostOrderers } from '../../bench/fabric/network.ts';
import { GrpcConnection } from '../../bench/harness/grpc-connection.ts';
import { startInHome } from '../../bench/harness/temporary-home.ts';
import { findUnbundled } from '../../bench/rest/build.ts';
import { clientEnvelopes } from '../../bench/rest/load.ts';
import { createSubmissionSender, prepareSubmission } from '../../bench/rest/submissions.ts';
import { ordererPort, ordererTlsRoot } from '../../cli/fabric/home.ts';
import { ordererProgram } from '../../cli/fabric/orderers.ts';
import { nodeOptions } from '../../cli/machine/launch.ts';
import { apiPort } from '../../cli/network/home.ts';
import { ordererProgram as restOrdererProgram, supervise } from '../../cli/network/orderers.ts';
import { createNetwork as createRestNetwork, startOrderers } from '../networks/network.ts';
import { createOwner } from '../networks/ports.ts';
import type { Lockstep } from './lockstep.ts';

export type Network = {
  readonly pids: readonly number[];
  /** Each client submits a list of this length at once. Resolves when all are in certified blocks. */
  submit(clients: number, listLength: number): Promise<unknown>;
  close(): Promise<void>;
};

/** The number of threads would otherwise follow the cores of the machine. */
const workers = 0;

/** The clients use the orderers in turn. */
export async function startRestNetwork(lockstep: Lockstep): Promise<Network> {
  const owner = createOwner();
  const network = await createRestNetwork(owner);
  await startOrderers(network, {
    environment: { ...process.env, ...lockstep.environment, VERBATIM_WORKERS: String(workers) },
    moreNodeOptions: lockstep.nodeOptions,
    program: findUnbundled(restOrdererProgram),
  }).catch(async (error) => {
    await owner.close();
    throw error;
  });
  const envelopes = clientEnvelopes(network, 300);
  const sender = createSubmissionSender(network.orderers.map((id) => apiPort(network, id)));
  function submitList(length: number): Promise<unknown> {
    const request = prepareSubmission(envelopes.createList(length));
    envelopes.renewList(request.body);
    return sender.sendUntilConfirmed(request);
  }
  return {
    pids: network.orderers.map((id) => supervise(network).pid(id)!),
    submit: (clients, length) =>
      Promise.all(Array.from({ length: clients }, () => submitList(length))),
    close() {
      sender.stop();
      return owner.close();
    },
  };
}

/**
 * Single transactions go to all orderers, each on a stream of its own, as Fabric's Gateway sends them. A list goes to
 * one orderer on one stream. A peer reads the blocks from the first orderer.
 */
export function startFabricNetwork(lockstep: Lockstep): Promise<Network> {
  return startInHome(async (home) => {
    const network = await createNetwork(join(home.path, 'network'));
    const executable = join(home.path, 'orderer');
    const variables = Object.entries(lockstep.environment).map((entry) => entry.join('='));
    const options = [...nodeOptions, ...lockstep.nodeOptions];
    const words = [...variables, process.execPath, ...options, findUnbundled(ordererProgram)];
    const script = `#!/bin/sh\nexec env ${words.map((word) => `'${word}'`).join(' ')} "$@"\n`;
    writeFileSync(executable, script, { mode: 0o755 });
    const host = await hostOrderers(home, network, join(home.path, 'run'), { executable, workers });
    await host.start();

    const { channel } = network;
    const envelopes = new Envelopes({ ...clientIdentity(network), channel, size: 1300 });
    const tlsRoot = readFileSync(ordererTlsRoot(network.home));
    const connect = (id: number) => new GrpcConnection(ordererPort(network, id), tlsRoot);
    const [peer, connections] = [connect(1), network.orderers.map(connect)];
    let deliveredCount = 0;
    let onAllDelivered = (): void => {};
    await deliver(peer, envelopes, (count) => {
      deliveredCount += count;
      if (deliveredCount === envelopes.taken) onAllDelivered();
    });
    const stream = connections[0]!.call('/orderer.AtomicBroadcast/Broadcast', () => {});
    function submitList(length: number): Promise<unknown>[] {
      const messages = envelopes.take(length);
      if (length === 1) return connections.map((connection) => broadcast(connection, messages));
      stream.write(messages);
      return [];
    }
    return {
      pids: host.pids(),
      submit(clients, length) {
        const answers = Array.from({ length: clients }, () => submitList(length)).flat();
        const delivered = new Promise<void>((resolve) => {
          onAllDelivered = resolve;
        });
        return Promise.all([...answers, delivered]);
      },
      close() {
        for (const connection of [peer, ...connections]) connection.close();
        return home.close();
      },
    };
  });
}
