/** Orderers with real channels in one process: registrars with their shared ports and gRPC servers. */

import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import type { Server } from 'node:net';
import { join } from 'node:path';
import type { Test } from 'tap';
import { createFabricNetwork } from '../../../cli/fabric/create-network.ts';
import {
  administratorMspFolder,
  certificatesFolder,
  ordererFolder,
  ordererMsp,
  ordererOrganisation,
  ordererPort,
} from '../../../cli/fabric/home.ts';
import { parseOrganisations } from '../../../cli/fabric/options.ts';
import { createIdentity, identityFolder } from '../../../cli/fabric/organisation.ts';
import { blockFile } from '../../../cli/network/fabric-files.ts';
import { createEnvelope } from '../../../client/sign/create-envelope.ts';
import {
  type FabricRegistrar,
  openRegistrar,
  type RegistrarOptions,
} from '../../../fabric/channels/registrar.ts';
import { GrpcServer } from '../../../fabric/grpc/server.ts';
import { type LocalIdentity, loadLocalMsp } from '../../../fabric/settings/local-msp.ts';
import { encodeBlock, parseBlock } from '../../../ledger/block.ts';
import { certificateMetadata, metadataValue } from '../../../ledger/certificate.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { encodePayload, parseHeaders } from '../../../ledger/envelope.ts';
import { encodeConfig, parseConfig } from '../../../ledger/fabric/config-tree.ts';
import { metaPolicy } from '../../../ledger/fabric/encode-policy.ts';
import { bytesField, empty, getBytes, messageField } from '../../../ledger/protobuf.ts';
import { MetricRegistry } from '../../../orderer/host/operations/metric-registry.ts';
import type { LogEntry } from '../../../orderer/observability/log.ts';
import { SharedPorts } from '../../../orderer/transport/shared-port.ts';
import { changed, policy } from '../../ledger/fabric/test-channel.ts';
import { reserveBasePort } from '../../networks/ports.ts';
import { defaultHostSettings } from '../../support/host-settings.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { settings } from './grpc-fixture.ts';

export type Orderer = {
  readonly registrar: FabricRegistrar;
  readonly port: Server;
  readonly grpc: GrpcServer;
};

/**
 * For peers of this version. `raft`: the channel lists the TLS certificates of the orderers only, as
 * `configtxgen` writes it.
 */
export type ChannelKind = '2.5' | '3' | 'raft';

export class FabricOrderers {
  readonly home: string;
  readonly configBlock: Uint8Array;
  readonly orderers: Orderer[] = [];
  /** Log lines of all orderers. */
  readonly lines: LogEntry[] = [];
  readonly #basePort: number;
  #client: LocalIdentity | undefined;

  private constructor(home: string, basePort: number, configBlock: Uint8Array) {
    this.home = home;
    this.#basePort = basePort;
    this.configBlock = configBlock;
  }

  static async start(
    t: Test,
    kind: ChannelKind = '3',
    options: Partial<RegistrarOptions> = {},
  ): Promise<FabricOrderers> {
    const peers = kind === '3' ? '3' : '2.5';
    const folder = await makeTempFolder(t);
    const home = join(folder, 'network');
    const [channel, basePort] = ['mychannel', await reserveBasePort(t)];
    await createFabricNetwork(home, {
      channel,
      peers,
      basePort,
      orderers: [1, 2, 3, 4],
      organisations: parseOrganisations(['Org1']),
    });
    const written = await readFile(blockFile({ home, channel }));
    const configBlock = kind === 'raft' ? withoutIdentities(written) : written;
    const network = new FabricOrderers(home, basePort, configBlock);
    t.teardown(async () => {
      await Promise.all(network.orderers.map((orderer) => network.stop(orderer)));
    });
    for (const id of [1, 2, 3, 4]) await network.startOrderer(id, options);
    return network;
  }

  async startOrderer(id: number, options: Partial<RegistrarOptions> = {}): Promise<Orderer> {
    const tls = (file: string): string =>
      readFileSync(join(ordererFolder(this.home, id), 'tls', file), 'utf8');
    const ports = new SharedPorts();
    const registrar = await openRegistrar({
      settings: defaultHostSettings,
      ports,
      clientTls: { certificate: tls('server.crt'), privateKey: tls('server.key'), roots: [] },
      folder: join(this.home, `ledger-${id}`),
      identity: this.identity(id),
      log: (entry) => this.lines.push(entry),
      ...options,
    });
    // An orderer that misses the last block of an epoch gets it from Deliver only.
    const [certificate, privateKey] = [tls('server.crt'), tls('server.key')];
    const files = { certificate, privateKey, clientAuthRequired: false, clientRoots: [] };
    const grpc = new GrpcServer({
      registrar,
      identity: this.identity(id),
      getTls: () => files,
      settings,
      metrics: new MetricRegistry(),
      log: (entry) => this.lines.push(entry),
    });
    const port = ports.createServer((socket) => grpc.accept(socket), 5_000);
    await new Promise<void>((resolve) =>
      port.listen(ordererPort({ basePort: this.#basePort }, id), '127.0.0.1', resolve),
    );
    const orderer = { registrar, port, grpc };
    this.orderers[id - 1] = orderer;
    return orderer;
  }

  /** The identity in a folder of the orderer organisation, such as `orderer1`. */
  identity(id: number): LocalIdentity {
    const folder = join(ordererFolder(this.home, id), 'msp');
    return loadLocalMsp({ id: ordererMsp, folder }).identity;
  }

  administrator(): LocalIdentity {
    return loadLocalMsp({ id: ordererMsp, folder: administratorMspFolder(this.home) }).identity;
  }

  /** Creates another certificate and key for an orderer. */
  async renewIdentity(id: number): Promise<LocalIdentity> {
    const [root, name] = [certificatesFolder(this.home), `renewed${id}`];
    await createIdentity(root, ordererOrganisation, 'orderer', name);
    const folder = join(identityFolder(root, ordererOrganisation, 'orderer', name), 'msp');
    return loadLocalMsp({ id: ordererMsp, folder }).identity;
  }

  /** The MSP folder of a client of Org1. */
  get clientFolder(): string {
    const users = 'organizations/peerOrganizations/org1.example.com/users';
    return join(this.home, users, 'User1@org1.example.com/msp');
  }

  /** A transaction of a client of Org1. */
  envelope(text: string): Uint8Array {
    this.#client ??= loadLocalMsp({ id: 'Org1MSP', folder: this.clientFolder }).identity;
    const { mspId: msp, certificate, signer } = this.#client;
    const data = Buffer.from(text);
    return createEnvelope({ channel: 'mychannel', msp, certificate, signer, data });
  }

  async stop({ registrar, port, grpc }: Orderer): Promise<void> {
    port.close();
    await grpc.close();
    await registrar.close();
  }
}

/** The config block of a channel in which each orderer may sign blocks alone. */
export function withoutIdentities(configBlock: Uint8Array): Uint8Array {
  const [envelope = empty] = parseBlock(configBlock)?.data ?? [];
  const headers = parseHeaders(getBytes(envelope, 1));
  if (headers === undefined) throw new Error('not a config block');
  const { sequence, channelGroup } = parseConfig(getBytes(headers.data, 1));
  const validation = policy(metaPolicy('ANY', 'Writers'));
  const group = changed(channelGroup, 'Orderer/policies/BlockValidation', validation);
  const config = encodeConfig({ sequence, channelGroup: group });
  const payload = encodePayload({ ...headers, data: messageField(1, config) });
  const data = bytesField(1, payload);
  const header = { number: 0, previousHash: empty, dataHash: nodeCrypto.sha256(data) };
  const metadata = certificateMetadata(metadataValue(0, empty), [], 0);
  return encodeBlock({ header, data: [data], metadata });
}
