/**
 * Orderers as processes, whose addresses are `o1.localhost:P`, `o2.localhost:P` and so on. Each listens
 * at another port, so they reach each other only through a proxy at P that routes by TLS server name.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { createFabricNetwork, createOrderer } from '../../../cli/fabric/create-network.ts';
import {
  adminPort,
  type FabricNetwork,
  operationsPort,
  ordererFolder,
  ordererPort,
} from '../../../cli/fabric/home.ts';
import { parseOrganisations } from '../../../cli/fabric/options.ts';
import { blockFile, restPort } from '../../../cli/network/fabric-files.ts';
import { createEnvelope } from '../../../client/sign/create-envelope.ts';
import type { readinessOf } from '../../../fabric/operations/health.ts';
import { loadLocalMsp } from '../../../fabric/settings/local-msp.ts';
import { reserveBasePort } from '../../networks/ports.ts';
import { createHttpClient } from '../../support/http-client.ts';
import { toolEnvironment } from '../../support/programs.ts';
import { root } from '../../support/sources.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { until } from '../../support/until.ts';
import { encodeForm } from '../participation/form.ts';

/** The last one is no consenter. */
const ids = [1, 2, 3, 4, 5];
const nameOf = (id: number): string => `o${id}.localhost`;

export class IngressNetwork {
  readonly network: FabricNetwork;
  /** The output of each orderer, by its id. */
  readonly logs = new Map<number, string>();
  readonly #folder: string;
  readonly #ports: { readonly basePort: number };
  readonly #children = new Map<number | 'proxy', ChildProcess>();

  private constructor(folder: string, network: FabricNetwork, basePort: number) {
    this.#folder = folder;
    this.network = network;
    this.#ports = { basePort };
  }

  static async create(t: Test): Promise<IngressNetwork> {
    const folder = await makeTempFolder(t);
    const basePort = await reserveBasePort(t);
    const network = await createFabricNetwork(join(folder, 'network'), {
      channel: 'mychannel',
      peers: '3',
      basePort: ordererPort({ basePort }, ids.length + 1),
      orderers: ids.slice(0, -1),
      hosts: ids.map(nameOf),
      organisations: parseOrganisations(['Org1']),
    });
    await createOrderer(network.home, network, ids.length);
    writeFileSync(join(folder, 'hosts'), `127.0.0.1 localhost ${ids.map(nameOf).join(' ')}\n`);
    const created = new IngressNetwork(folder, network, basePort);
    t.teardown(async () => {
      await Promise.all([...created.#children.keys()].map((id) => created.stop(id)));
    });
    return created;
  }

  /** Starts haproxy. It closes connections that name no orderer. */
  startProxy(): void {
    const file = join(this.#folder, 'haproxy.cfg');
    const lines = [
      'global\n maxconn 200',
      'defaults\n mode tcp\n timeout connect 5s\n timeout client 1m\n timeout server 1m',
      `frontend ingress\n bind 127.0.0.1:${this.network.basePort}`,
      ' tcp-request inspect-delay 5s\n tcp-request content accept if { req.ssl_hello_type 1 }',
      ...ids.map((id) => ` use_backend o${id} if { req.ssl_sni -i ${nameOf(id)} }`),
      ...ids.map((id) => `backend o${id}\n server o 127.0.0.1:${ordererPort(this.#ports, id)}`),
    ];
    writeFileSync(file, `${lines.join('\n')}\n`);
    const options = { env: toolEnvironment, stdio: 'ignore' } as const;
    this.#children.set('proxy', spawn('haproxy', ['-db', '-f', file], options));
  }

  /** Resolves when the orderer listens. Only it sees the file with the names. */
  async start(id: number, settings: Readonly<Record<string, string>> = {}): Promise<void> {
    const address = (port: typeof adminPort): string => `127.0.0.1:${port(this.#ports, id)}`;
    const env = {
      ...toolEnvironment,
      FABRIC_CFG_PATH: ordererFolder(this.network.home, id),
      ORDERER_GENERAL_LISTENADDRESS: '127.0.0.1',
      ORDERER_GENERAL_LISTENPORT: String(ordererPort(this.#ports, id)),
      ORDERER_ADMIN_LISTENADDRESS: address(adminPort),
      ORDERER_ADMIN_TLS_ENABLED: 'false',
      ORDERER_OPERATIONS_LISTENADDRESS: address(operationsPort),
      ORDERER_VERBATIM_LISTENADDRESS: address(restPort),
      ...settings,
    };
    const mounts = ['--dev-bind', '/', '/', '--ro-bind', join(this.#folder, 'hosts'), '/etc/hosts'];
    const program = [process.execPath, join(root, 'out/fabric/main.js')];
    const child = spawn('bwrap', ['--die-with-parent', ...mounts, ...program], { env });
    this.#children.set(id, child);
    this.logs.set(id, '');
    child.stderr.on('data', (text) => this.logs.set(id, `${this.logs.get(id)}${text}`));
    await until(() => {
      if (child.exitCode !== null) throw new Error(`orderer ${id} exited: ${this.logs.get(id)}`);
      return this.logs.get(id)!.includes('Beginning to serve requests');
    });
  }

  async stop(id: number | 'proxy'): Promise<void> {
    const child = this.#children.get(id);
    this.#children.delete(id);
    if (child?.kill('SIGKILL')) await once(child, 'close');
  }

  /** Resolves with the HTTP status, like the next two methods. */
  async join(
    id: number,
    data: Uint8Array = readFileSync(blockFile(this.network)),
  ): Promise<number> {
    const form = encodeForm([{ name: 'config-block', data, fileName: 'block' }]);
    const send = createHttpClient(adminPort(this.#ports, id));
    return (await send('POST', '/participation/v1/channels', form)).status;
  }

  async update(id: number, data: Uint8Array): Promise<number> {
    const form = encodeForm([{ name: 'config-update-envelope', data, fileName: 'update' }]);
    const send = createHttpClient(adminPort(this.#ports, id));
    return (await send('PUT', '/participation/v1/channels', form)).status;
  }

  /** Waits until the transaction is certified. */
  async submit(id: number, text: string): Promise<number> {
    const send = createHttpClient(restPort(this.#ports, id));
    const body = Buffer.from(this.envelope(text));
    const headers = { 'content-type': 'application/octet-stream' };
    return (await send('POST', '/v1/transactions?wait=certified', { headers, body })).status;
  }

  /** A transaction of a client of Org1. */
  envelope(text: string): Uint8Array {
    const users = 'organizations/peerOrganizations/org1.example.com/users';
    const folder = join(this.network.home, users, 'User1@org1.example.com/msp');
    const { mspId: msp, certificate, signer } = loadLocalMsp({ id: 'Org1MSP', folder }).identity;
    const data = Buffer.from(text);
    return createEnvelope({ channel: 'mychannel', msp, certificate, signer, data });
  }

  async block(id: number, number: number): Promise<Uint8Array> {
    const url = `http://127.0.0.1:${restPort(this.#ports, id)}/v1/blocks/${number}`;
    return new Uint8Array(
      await (await fetch(url, { headers: { accept: 'application/octet-stream' } })).arrayBuffer(),
    );
  }

  askOperations(id: number, path: string): ReturnType<ReturnType<typeof createHttpClient>> {
    return createHttpClient(operationsPort(this.#ports, id))('GET', path);
  }

  async readiness(id: number): Promise<ReturnType<typeof readinessOf>> {
    return JSON.parse((await this.askOperations(id, '/readyz')).text);
  }
}
