/** The files of a `hybrid` network, with stand-ins for its orderers that answer what a test sets. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Server, ServerCredentials, type ServerDuplexStream } from '@grpc/grpc-js';
import type { Test } from 'tap';
import { toHex } from '../../../base/text.ts';
import { createFabricNetwork } from '../../../cli/fabric/create-network.ts';
import { adminAddress, ordererAddress, ordererFolder } from '../../../cli/fabric/home.ts';
import { readConfigInForce } from '../../../cli/fabric/orderer-client.ts';
import { ParticipationClient } from '../../../cli/fabric/participation.ts';
import { blockFile } from '../../../cli/network/fabric-files.ts';
import type { SubmissionResult } from '../../../fabric/channels/envelope-filters.ts';
import { accepted } from '../../../fabric/channels/order-result.ts';
import { encodeBroadcastResponse } from '../../../fabric/grpc/responses.ts';
import { messageField } from '../../../ledger/protobuf.ts';
import { proto } from '../../../ledger/protobuf-fields.ts';
import { reserveBasePort } from '../../networks/ports.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';

type Script = {
  /** The newest block of an orderer. Without one, Deliver hangs and the admin port fails. */
  block(id: number): Uint8Array | undefined;
  state?(id: number): object;
  onBroadcast?(envelope: Uint8Array): void;
  /** The answer of Broadcast. Default: status 200. */
  readonly broadcastResult?: SubmissionResult;
};

export async function createScriptedNetwork(t: Test) {
  const network = await createFabricNetwork(join(await makeTempFolder(t), 'home'), {
    channel: 'mychannel',
    peers: '3',
    basePort: await reserveBasePort(t),
    orderers: [1, 2, 3],
    hosts: ['127.0.0.1', '127.0.0.2', '127.0.0.3'],
    faultModel: 'hybrid',
    organisations: [],
  });
  const genuine = readFileSync(blockFile(network));
  const config = readConfigInForce(genuine);
  let script: Script = { block: () => genuine };
  for (const id of network.orderers) {
    const server = new Server();
    const serve = (method: string, answer: (request: Uint8Array) => Uint8Array | undefined) =>
      server.register(
        `/orderer.AtomicBroadcast/${method}`,
        (call: ServerDuplexStream<Uint8Array, Uint8Array>) =>
          call.on('data', (request) => {
            const response = answer(request);
            if (response) call.write(response, () => call.end());
          }),
        (message: Uint8Array) => Buffer.from(message),
        (message): Uint8Array => message,
        'bidi',
      );
    serve('Deliver', () => {
      const block = script.block(id);
      return block && messageField(proto.DeliverResponse.block, block);
    });
    serve('Broadcast', (envelope) => {
      script.onBroadcast?.(envelope);
      return encodeBroadcastResponse(script.broadcastResult ?? accepted);
    });
    const read = (name: string) => readFileSync(join(ordererFolder(network.home, id), 'tls', name));
    const tls = ServerCredentials.createSsl(null, [
      { private_key: read('server.key'), cert_chain: read('server.crt') },
    ]);
    await new Promise((resolve, reject) =>
      server.bindAsync(ordererAddress(network, id), tls, (error, port) =>
        error ? reject(error) : resolve(port),
      ),
    );
    t.teardown(() => server.forceShutdown());
  }
  const answer = (
    method: 'list' | 'find' | 'state' | 'configBlock' | 'block' | 'takeRestartStep',
    get: (id: number) => unknown,
  ) =>
    t.capture(ParticipationClient.prototype, method, async function (this: ParticipationClient) {
      const id = network.orderers.find((id) => adminAddress(network, id) === this.address);
      if (id === undefined || script.block(id) === undefined) throw new Error('it is down');
      return get(id);
    });
  answer('list', () => ['mychannel']);
  answer('find', () => ({ consensusRelation: 'consenter', status: 'active', height: 1 }));
  answer('state', (id) => script.state?.(id));
  answer('configBlock', (id) => script.block(id));
  answer('block', (id) => script.block(id));
  // As version 0.4, which signs no answers.
  answer('takeRestartStep', () => undefined);
  return {
    network,
    genuine,
    config,
    play(next: Script): void {
      script = next;
    },
    /** Block 0, with its header unchanged and another key or instance of the first counter. */
    forge(part: 'key' | 'instance', bytes: Uint8Array): Uint8Array {
      const forged = Buffer.from(genuine);
      forged.write(toHex(bytes), forged.indexOf(toHex(config.countersInForce[0]![part])));
      return forged;
    },
  };
}
