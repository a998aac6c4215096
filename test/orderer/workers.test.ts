/** Runs an orderer in this process, with two workers for its REST connections. */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, createConnection, createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Worker } from 'node:worker_threads';
import t, { type Test } from 'tap';
import { Client } from 'undici';
import { envelopesType } from '../../api/http/media-types.ts';
import type { ItemJson } from '../../api/json-types.ts';
import { findFreeBasePort } from '../../cli/machine/ports.ts';
import { initNetwork } from '../../cli/network/create-network.ts';
import { ordererHome } from '../../cli/network/home.ts';
import { encodeList } from '../../ledger/envelope.ts';
import { liveFilesAgeMaxMs } from '../../orderer/files/live-files.ts';
import { openOrderer } from '../../orderer/host/rest/orderer.ts';
import { ApiWorker, type ApiWorkerOptions } from '../../orderer/host/workers/api-worker.ts';
import { ApiWorkers, ownConnectionsMax } from '../../orderer/host/workers/api-workers.ts';
import type { Log } from '../../orderer/observability/log.ts';
import { loadConfig } from '../../orderer/settings/config.ts';
import { until } from '../deployment/tools.ts';
import { envelope } from '../support/admission.ts';
import { makeFurtherGenesis } from '../support/further-channels.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

async function send(client: Client, path: string, body?: string | Uint8Array) {
  const type = typeof body === 'string' ? 'text/plain' : 'application/octet-stream';
  const post = body !== undefined && { method: 'POST', body, headers: { 'content-type': type } };
  const response = await client.request({ method: 'GET', path, ...post });
  const json = (await response.body.json()) as { id: string; status: string; code: string };
  return { ...json, statusCode: response.statusCode, headers: response.headers };
}

const certify = (client: Client, base = '') =>
  send(client, `${base}/v1/transactions?wait=certified`, 'data');

/** `clients` has one connection to the main thread, and one to each worker. */
async function start(t: Test) {
  const basePort = await findFreeBasePort(1);
  const options = {
    channel: 'main',
    orderers: 1,
    basePort,
    writers: 'anyone',
    durability: 'sync',
  } as const;
  const network = await initNetwork(join(await makeTempFolder(t), 'network'), options);
  const home = ordererHome(network.home, 1);
  const file = readFileSync(join(home, 'orderer.json'), 'utf8');
  const flags: Record<string, string> = { workers: '2' };
  const read = () => loadConfig({ home, file, environment: {}, flags });
  const errors: string[] = [];
  const log: Log = ({ level, message, why, reason }) =>
    void (level === 'error' && errors.push(String(why ?? `${message}: ${reason}`)));
  const threads: Worker[] = [];
  const onWorker = (thread: Worker) => threads.push(thread);
  process.on('worker', onWorker);
  const orderer = await openOrderer(read(), log, (error) => t.error(error), read);
  const all: Client[] = [];
  t.teardown(async () => {
    process.off('worker', onWorker);
    await orderer.close();
    await Promise.all(all.map((client) => client.destroy()));
  });
  const connect = async (): Promise<Client> => {
    const client = new Client(orderer.url);
    all.push(client);
    await send(client, '/livez');
    return client;
  };
  while (all.length < ownConnectionsMax) await connect();
  await until(async () => (await send(all[0]!, '/readyz')).statusCode === 200);
  t.equal(threads.length, 2, 'the workers start with the orderer');
  // A worker that has been silent for a moment is passed over, so the order of connections does not tell who has one.
  const connectTo = async (thread: Worker): Promise<Client> => {
    const sent = t.capture(thread, 'postMessage', thread.postMessage);
    await until(async () => {
      await connect();
      return sent().some(({ args }) => args[0].kind === 'connection');
    });
    sent.restore();
    return all.at(-1)!;
  };
  const clients = [all[0]!, await connectTo(threads[0]!), await connectTo(threads[1]!)] as const;
  return { network, orderer, flags, clients, connect, threads, errors };
}

/**
 * Returns a function that makes the worker of this client hang: the answer to its next blocking call is
 * not signalled, so that it never returns to its event loop. Call it before other workers get requests.
 */
async function prepareHang(t: Test, client: Client): Promise<() => Promise<void>> {
  const { add } = Atomics;
  let answered: Int32Array | undefined;
  let onHanging: (() => void) | undefined;
  t.capture(Atomics, 'add', (counts: Int32Array, index: number, value: number) => {
    answered ??= counts;
    return counts === answered && onHanging ? onHanging() : add(counts, index, value);
  });
  await send(client, '/readyz');
  return () => new Promise((resolve) => (onHanging = resolve));
}

/** The options of a worker that runs this program, and asks the main thread nothing. */
const runningInstead = (program: string, setup = {}) =>
  ({
    program: new URL(`data:text/javascript,${encodeURIComponent(program)}`),
    setup,
    port: {},
    log: () => {},
  }) as unknown as ApiWorkerOptions;

t.test('workers: the time limit of a silent one begins when it has started', async (t) => {
  const intervals = t.capture(globalThis, 'setInterval');
  const isLoaded = new Int32Array(new SharedArrayBuffer(4));
  const program = `import { parentPort, workerData } from 'node:worker_threads';
    Atomics.wait(workerData.setup.isLoaded, 0, 0);
    parentPort.on('message', () => {}).postMessage({ kind: 'started' });`;
  const worker = new ApiWorker(runningInstead(program, { isLoaded }));
  const check = intervals()[0]!.args[0] as () => void;
  for (let second = 0; second < 100; second++) check();
  Atomics.store(isLoaded, 0, 1);
  Atomics.notify(isLoaded, 0);
  await worker.started;
  t.ok(worker.isAvailable);
  for (let second = 0; second < 16; second++) check();
  t.equal(await worker.ended, 'it has not answered 15 checks');
});

t.test('workers: no connection waits for one that is starting', async (t) => {
  const workers = new ApiWorkers(1, runningInstead('setInterval(() => {}, 1000)'));
  const server = createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1');
  t.teardown(() => workers.close(async () => void server.close()));
  await once(server, 'listening');
  let servedHere = 0;
  for (let count = 0; count < ownConnectionsMax + 2; count++) {
    createConnection((server.address() as AddressInfo).port, '127.0.0.1').resume();
    const [socket] = await once(server, 'connection');
    t.teardown(() => socket.destroy());
    workers.distribute(socket, () => servedHere++);
  }
  t.equal(servedHere, ownConnectionsMax + 2);
  t.strictSame(workers.connectionCounts, [0]);
});

t.test('workers: a connection ends if its worker ends while taking it', async (t) => {
  const program = `import { parentPort, workerData } from 'node:worker_threads';
    parentPort.once('message', () => (workerData.taken[0] = 1));`;
  const worker = new ApiWorker(runningInstead(program));
  const server = createServer({ pauseOnConnect: true }, (socket) =>
    worker.add(socket, () => t.fail('it is served twice')),
  );
  t.teardown(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = createConnection((server.address() as AddressInfo).port, '127.0.0.1');
  await once(client.resume(), 'close');
  t.equal(await worker.ended, 'its thread has ended');
});

t.test(
  'workers: serve all channels, and all threads have one chain and one rate limit',
  async (t) => {
    const { network, orderer, flags, clients, errors } = await start(t);
    for (const writer of clients) {
      for (const reader of clients) {
        const { id } = await certify(writer);
        t.match(await send(reader, `/v1/transactions/${id}`), { status: 'certified' });
      }
    }
    const [, one, other] = clients;
    const waiting = send(one, '/v1/chain?minHeight=11');
    await send(other, '/v1/transactions', 'data');
    t.match(await waiting, { height: '11' });
    t.match(await send(one, '/v1/transactions', Uint8Array.of(1)), { code: 'bad-envelope' });
    t.match(await send(one, '/v1/cluster'), { disk: { freeBytes: /\d/ } });

    t.match(await certify(one, '/channels/second'), { code: 'no-such-channel' });
    t.match(await send(one, '/v1/channels', Uint8Array.of(1)), { code: 'config-invalid' });
    t.match(await send(one, '/v1/channels', makeFurtherGenesis(network.home, 'second')), {
      statusCode: 201,
    });
    t.match(await certify(other, '/channels/second'), { status: 'certified' });
    await (await one.request({ method: 'DELETE', path: '/v1/channels/second' })).body.dump();
    t.match(await certify(other, '/channels/second'), { code: 'no-such-channel' });

    flags['api.requestsPerSecond'] = '2';
    orderer.reload();
    await sleep(liveFilesAgeMaxMs);
    await until(async () => {
      await sleep(1_000);
      const statuses: number[] = [];
      for (const client of clients) statuses.push((await send(client, '/v1/chain')).statusCode);
      return `${statuses}` === '200,200,429';
    });
    t.strictSame(errors, []);
  },
);

t.test(
  'workers: large lists reuse buffers, and their duplicates are found',
  { timeout: 120_000 },
  async (t) => {
    const { network, clients, errors } = await start(t);
    const [, one, other] = clients;
    const settings = { duplicateWindow: 5_000, blockEnvelopesMax: 5_000 };
    await send(one, '/v1/channels', makeFurtherGenesis(network.home, 'second', settings));
    const submit = async (client: Client, channel: string, seed: number, count: number) => {
      const envelopes = Array.from({ length: count }, (_, row) =>
        envelope(`${seed} ${row}`, 'data', channel),
      );
      const { body } = await client.request({
        method: 'POST',
        path: `/channels/${channel}/v1/transactions?wait=certified`,
        headers: { 'content-type': envelopesType },
        body: encodeList(envelopes),
      });
      const items = (await body.json()) as ItemJson[];
      return [
        items.length,
        ...new Set(items.map(({ status, duplicate }) => `${status} ${duplicate}`)),
      ];
    };
    // They fill a run of the index, and each is shorter than the last one in its buffer.
    for (let seed = 0; seed < 10; seed++)
      t.strictSame(await submit(one, 'main', seed, 4_000 - seed), [4_000 - seed, '200 false']);
    t.strictSame(await submit(other, 'main', 0, 4_000), [4_000, '200 true']);
    // This channel has a thread of its own, so its lists pass two proxies.
    for (const outcome of ['200 false', '200 true'])
      t.strictSame(await submit(one, 'second', 0, 2_000), [2_000, outcome]);
    // After these lists, the first one has left the duplicate window, and only the ledger's index has it.
    for (let seed = 1; seed <= 10; seed++)
      t.strictSame(await submit(one, 'second', seed, 4_000), [4_000, '200 false']);
    t.strictSame(await submit(other, 'second', 0, 2_000), [2_000, '200 true']);
    t.strictSame(errors, []);
  },
);

t.test(
  'workers: one that crashes or hangs loses nothing acknowledged, and is replaced',
  { timeout: 120_000 },
  async (t) => {
    const { clients, connect, threads, errors } = await start(t);
    const hang = await prepareHang(t, clients[2]);
    const ids: string[] = [];
    const loads = clients.slice(1).map(async (client) => {
      // Until the connection ends with its worker. A connection that ends between two requests is renewed.
      let isConnected = true;
      client.once('disconnect', () => (isConnected = false));
      while (isConnected) {
        const answer = await send(client, '/v1/transactions', 'data').catch(() => undefined);
        if (answer?.statusCode === 202) ids.push(answer.id);
        await sleep(ids.length < 50 ? 0 : 200);
      }
    });
    await until(() => ids.length >= 20);
    await hang();
    const untaken = [connect(), connect()].map((connecting) => connecting.catch(() => undefined));
    await Promise.race(untaken);
    await threads[0]!.terminate();
    await Promise.all(loads);
    // A request may fail while its thread is ended. It is not acknowledged then.
    const failures = () => errors.filter((error) => !error.startsWith('request failed'));
    await until(() => failures().length >= 2);
    t.strictSame(failures().toSorted(), ['it has not answered 15 checks', 'its thread has ended']);
    t.notOk(
      (await Promise.all(untaken)).includes(undefined),
      'the main thread serves what a worker has not taken',
    );
    await until(
      async () => (await certify(await connect())).status === 'certified' && threads.length > 2,
    );
    const statuses = new Set<string>();
    for (const id of ids) statuses.add((await send(clients[0], `/v1/transactions/${id}`)).status);
    t.strictSame([...statuses], ['certified']);
  },
);
