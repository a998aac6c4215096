/**
 * Clients on the host of one orderer, so that their own requests pass no narrow link. Each waits for its certificate before it
 * sends again. This file is also their program.
 */
import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { HostedNetwork } from './hosted-network.ts';

/** They end after `count` transactions, or when they are stopped. */
export type Clients = { readonly clients: number; readonly bytes: number; readonly count?: number };
export type ClientResults = { readonly ms: number; readonly latenciesMs: readonly number[] };

export function startClients(network: HostedNetwork, id: number, clients: Clients) {
  const task = { ...clients, api: network.apiOf(id), token: network.token };
  const command = [process.execPath, import.meta.filename, JSON.stringify(task)];
  const [program, ...args] = [...network.hostOf(id).commandPrefix, ...command];
  const child = spawn(program!, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  const results = text(child.stdout).then((output): ClientResults => JSON.parse(output));
  return { results, stop: () => void child.stdin.end() };
}

async function submitAll(task: Clients & { api: string; token: string }): Promise<ClientResults> {
  let left = task.count ?? Number.POSITIVE_INFINITY;
  process.stdin.resume().on('end', () => (left = 0));
  const headers = { authorization: `Bearer ${task.token}`, 'content-type': 'text/plain' };
  const request = { method: 'POST', headers, body: Buffer.alloc(task.bytes, 'x') };
  const latenciesMs: number[] = [];
  let endMs = 0;
  const submit = async (): Promise<void> => {
    const startMs = performance.now();
    const response = await fetch(
      `http://${task.api}/v1/transactions?wait=certified&timeout=60`,
      request,
    );
    const body = await response.text();
    if (response.status === 200) {
      endMs = performance.now();
      latenciesMs.push(endMs - startMs);
      return;
    }
    if (response.status !== 503) throw new Error(body);
    if (task.count !== undefined) left++;
    await sleep(1000 * Number(response.headers.get('retry-after')));
  };
  await (await fetch(`http://${task.api}/livez`)).text();
  const startMs = performance.now();
  const runClient = async (): Promise<void> => {
    while (left > 0) {
      left--;
      await submit();
    }
  };
  await Promise.all(Array.from({ length: task.clients }, runClient));
  return { ms: endMs - startMs, latenciesMs };
}

if (process.argv[1] === import.meta.filename) {
  console.log(JSON.stringify(await submitAll(JSON.parse(process.argv[2]!))));
  process.exit();
}
