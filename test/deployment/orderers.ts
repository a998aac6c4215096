/** Four orderers with TLS and tokens, at loopback addresses that no other test uses. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { type RequestOptions, request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Test } from 'tap';
import { initNetwork } from '../../cli/network/create-network.ts';
import { ordererHome, tokenFile } from '../../cli/network/home.ts';
import { ordererProgram } from '../../cli/network/orderers.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { TestAuthority } from '../support/test-certificates.ts';
import { until } from '../support/until.ts';

export const publicName = 'ledger.example.com';
export const ids = [1, 2, 3, 4];
export const apiPort = 18_001;
export const metricsPort = 18_101;
/** Host `index` of this process. Those of `test-addresses.ts` have a second byte below 64. */
export const hostOf = (index: number): string =>
  `127.${128 + ((process.pid >> 8) & 127)}.${process.pid & 255}.${index}`;

export type Request = RequestOptions & { readonly body?: string };
export type TestOrderers = Awaited<ReturnType<typeof createOrderers>>;

/** The folder has `ca.pem`, and `server.crt` and `server.key` for all hosts and `publicName`. */
export async function createOrderers(t: Test, settings: NodeJS.ProcessEnv = {}) {
  const folder = await makeTempFolder(t);
  const home = join(folder, 'network');
  const hosts = ids.map(hostOf);
  const options = { channel: 'main', writers: 'listed', durability: 'sync' } as const;
  await initNetwork(home, { ...options, orderers: 4, basePort: apiPort, hosts });
  const authority = new TestAuthority();
  const { certificate, key } = authority.issue('orderer', [publicName, ...hosts]);
  const files = { 'ca.pem': authority.certificate, 'server.crt': certificate, 'server.key': key };
  for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content);
  const token = readFileSync(tokenFile(home), 'utf8').trim();
  const processes = new Map<number, ChildProcess>();
  t.teardown(() => Promise.all(ids.map((id) => stop(id, 'SIGKILL'))));

  function start(id: number): void {
    const env = {
      VERBATIM_TLS_CERTIFICATE_FILE: join(folder, 'server.crt'),
      VERBATIM_TLS_KEY_FILE: join(folder, 'server.key'),
      VERBATIM_TLS_CA_FILE: join(folder, 'ca.pem'),
      VERBATIM_API_ENDPOINTS: ids.map((id) => `${id}=https://${hostOf(id)}:${apiPort}`).join(),
      VERBATIM_OPERATIONS_LISTEN: `${hostOf(id)}:${metricsPort}`,
      ...settings,
    };
    const args = [ordererProgram, '--home', ordererHome(home, id)];
    processes.set(id, spawn(process.execPath, args, { env, stdio: 'ignore' }));
  }

  async function stop(id: number, signal: NodeJS.Signals): Promise<void> {
    const child = processes.get(id);
    if (child?.kill(signal)) await once(child, 'exit');
  }

  /** Resolves when the head of the response has arrived. */
  async function open({ body, headers, ...options }: Request): Promise<IncomingMessage> {
    const sent = request({
      port: apiPort,
      method: body === undefined ? 'GET' : 'POST',
      ca: authority.certificate,
      servername: publicName,
      agent: false,
      headers: { authorization: `Bearer ${token}`, ...headers },
      ...options,
    }).end(body);
    return (await once(sent, 'response'))[0];
  }

  /** The status is 0 if there is no response. */
  async function send(options: Request) {
    try {
      const response = await open(options);
      return { status: response.statusCode, headers: response.headers, body: await text(response) };
    } catch (error) {
      return { status: 0, headers: {}, body: String(error) };
    }
  }

  async function untilReady(): Promise<void> {
    for (const host of hosts)
      await until(async () => (await send({ host, path: '/readyz' })).status === 200);
  }

  return { folder, home, start, stop, open, send, untilReady };
}
