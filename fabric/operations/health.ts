/** `GET /healthz`, as liveness probes and monitoring read it. */
import type { IncomingMessage, ServerResponse } from 'node:http';

export type FailedCheck = { readonly component: string; readonly reason: string };

/** The sender of a request. The kubelet of Kubernetes names itself in the header `User-Agent`. */
export type Prober = 'kubelet' | 'other';

export function serveHealth(
  { method, headers }: IncomingMessage,
  response: ServerResponse,
  findFailures: (prober: Prober) => readonly FailedCheck[],
): void {
  if (method !== 'GET') {
    response.writeHead(405).end();
    return;
  }
  const failed = findFailures(
    headers['user-agent']?.startsWith('kube-probe/') ? 'kubelet' : 'other',
  );
  const time = new Date().toISOString();
  const [status, body] =
    failed.length === 0
      ? [200, { status: 'OK', time }]
      : [503, { status: 'Service Unavailable', time, failed_checks: failed }];
  response.writeHead(status, { 'Content-Type': 'application/json' }).end(JSON.stringify(body));
}
