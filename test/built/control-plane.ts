/** Runs etcd, Kubernetes' API server and its controllers in a network namespace of their own. */
import { spawn } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Test } from 'tap';
import type { Manifest } from '../deployment/chart.ts';
import { type Host, makeHosts } from '../support/network-namespaces.ts';
import { outputOf, toolEnvironment } from '../support/programs.ts';
import { TestAuthority } from '../support/test-certificates.ts';
import { until } from '../support/until.ts';

export const apiServerPort = 6443;

export type ControlPlane = {
  readonly host: Host;
  /** The file for `KUBECONFIG`, with the rights of an administrator. */
  readonly kubeconfig: string;
  /** Undefined if the object does not exist, or has changed meanwhile. Throws after other errors. */
  send(method: string, path: string, body?: object): Promise<Manifest | undefined>;
};

export async function startControlPlane(t: Test, folder: string): Promise<ControlPlane> {
  const host = (await makeHosts(t, 0))[0]!;
  await outputOf([...host.commandPrefix, 'ip', 'link', 'set', 'lo', 'up']);
  const files = writeCredentials(folder, host.address);
  const start = (...command: string[]): void => startServer(t, [...host.commandPrefix, ...command]);
  start('etcd', `--data-dir=${join(folder, 'etcd')}`);
  start(
    'kube-apiserver',
    '--etcd-servers=http://127.0.0.1:2379',
    `--advertise-address=${host.address}`,
    `--secure-port=${apiServerPort}`,
    `--tls-cert-file=${files.certificate}`,
    `--tls-private-key-file=${files.key}`,
    `--token-auth-file=${files.tokens}`,
    '--authorization-mode=RBAC',
    '--service-account-issuer=https://kubernetes.default.svc',
    `--service-account-key-file=${files.accountKey}`,
    `--service-account-signing-key-file=${files.accountKey}`,
    '--service-cluster-ip-range=10.96.0.0/16',
  );
  // This process is outside of the namespace, and reaches the API through a Unix socket.
  const socketPath = join(folder, 'api.socket');
  start('kubectl', 'proxy', `--kubeconfig=${files.kubeconfig}`, `--unix-socket=${socketPath}`);

  async function send(method: string, path: string, body?: object) {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const sent = request({ socketPath, method, path, headers: { 'content-type': type } });
    const [response] = await once(sent.end(body && JSON.stringify(body)), 'response');
    const { statusCode = 0 } = response as IncomingMessage;
    const answer = await text(response);
    if (statusCode === 404 || statusCode === 409) return undefined;
    if (statusCode >= 300) throw new Error(`${method} ${path}: status ${statusCode}: ${answer}`);
    return JSON.parse(answer);
  }

  await until(() => send('GET', '/api/v1/namespaces/default').then(Boolean, () => false));
  start(
    'kube-controller-manager',
    `--kubeconfig=${files.kubeconfig}`,
    `--root-ca-file=${files.authority}`,
    `--service-account-private-key-file=${files.accountKey}`,
    `--flex-volume-plugin-dir=${join(folder, 'plugins')}`,
    '--leader-elect=false',
    '--secure-port=0',
  );
  return { host, kubeconfig: files.kubeconfig, send };
}

function startServer(t: Test, [program, ...args]: readonly string[]): void {
  const child = spawn(program!, args, {
    env: toolEnvironment,
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let logEnd = '';
  child.stderr.on('data', (data) => (logEnd = (logEnd + data).slice(-4000)));
  const exit = once(child, 'close');
  void exit.then(() => child.killed || t.fail(`${args[1]} has exited: ${logEnd}`));
  t.teardown(() => child.kill('SIGKILL') && exit);
}

function writeCredentials(folder: string, address: string) {
  const write = (name: string, content: string | Buffer): string => {
    writeFileSync(join(folder, name), content, { mode: 0o600 });
    return join(folder, name);
  };
  const authority = new TestAuthority();
  const { certificate, key } = authority.issue('kubernetes', [address]);
  const authorityFile = write('ca.crt', authority.certificate);
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const token = randomUUID();
  const server = `https://${address}:${apiServerPort}`;
  const kubeconfig = {
    clusters: [{ name: 'test', cluster: { server, 'certificate-authority': authorityFile } }],
    users: [{ name: 'administrator', user: { token } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'administrator' } }],
    'current-context': 'test',
  };
  return {
    authority: authorityFile,
    certificate: write('server.crt', certificate),
    key: write('server.key', key),
    accountKey: write('accounts.key', privateKey.export({ type: 'pkcs1', format: 'pem' })),
    tokens: write('tokens.csv', `${token},administrator,1,system:masters\n`),
    kubeconfig: write('kubeconfig', JSON.stringify(kubeconfig)),
  };
}
