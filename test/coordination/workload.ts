/** Clients that use the service during faults, and the checks of what they have seen. */
import { writeFileSync } from 'node:fs';
import type { Test } from 'tap';
import type { CoordinationClient } from '../../coordination/client/client.ts';
import { ignoring } from '../../coordination/client/types.ts';
import { isLinearizable, type RegisterCall } from './linearizability.ts';
import { textOf } from './service.ts';

export class Workload {
  readonly #root: string;
  readonly #clients: readonly CoordinationClient[];
  readonly #history: RegisterCall[] = [];
  readonly #counts: number[] = [];
  /** In the order in which the lock was held. */
  readonly #tokens: number[] = [];
  readonly #anomalies: string[] = [];
  /** For each client, the number of its rounds. */
  readonly #rounds: number[];
  #holder: AbortSignal | undefined;
  #isStopped = false;
  #loops: Promise<unknown> = Promise.resolve();

  private constructor(root: string, clients: readonly CoordinationClient[]) {
    this.#root = root;
    this.#clients = clients;
    this.#rounds = clients.map(() => 0);
  }

  static async start(root: string, clients: readonly CoordinationClient[]): Promise<Workload> {
    const workload = new Workload(root, clients);
    await clients[0]!.create(`${root}/register`, '', { parents: true });
    await Promise.all(clients.map((client) => client.sync()));
    const loops = clients.flatMap((client, index) => [
      workload.#useRegister(client, index),
      workload.#useLock(client),
    ]);
    workload.#loops = Promise.all(loops);
    return workload;
  }

  /** Resolves when each client has completed further rounds. */
  async progress(rounds = 5): Promise<void> {
    const targets = this.#rounds.map((count) => count + rounds);
    while (this.#rounds.some((count, index) => count < targets[index]!))
      await Promise.race([this.#loops, new Promise((resolve) => setTimeout(resolve, 20))]);
  }

  async #useRegister(client: CoordinationClient, index: number): Promise<void> {
    const path = `${this.#root}/register`;
    let seen = 0;
    while (!this.#isStopped) {
      const round = this.#rounds[index]!;
      const data = `${index}-${round}`;
      const expected = round % 2 === 0 ? -1 : seen;
      let calledAt = performance.now();
      // Sent together: the read must see the write before it.
      const [written, plain] = await Promise.all([
        client.set(path, data, { version: expected }).catch(ignoring('bad-version')),
        client.get(path),
      ]);
      const version = written?.version ?? -1;
      this.#history.push({
        kind: 'write',
        calledAt,
        returnedAt: performance.now(),
        data,
        expected,
        version,
      });
      if (plain.stat.version < Math.max(seen, version))
        this.#anomalies.push(`${data}: a read went back`);
      this.#counts.push(await client.add(`${this.#root}/counter`));
      calledAt = performance.now();
      const [, node] = await Promise.all([client.sync(), client.get(path)]);
      if (node.stat.version < plain.stat.version) this.#anomalies.push(`${data}: a read went back`);
      seen = node.stat.version;
      this.#history.push({
        kind: 'read',
        calledAt,
        returnedAt: performance.now(),
        data: textOf(node),
        version: seen,
      });
      this.#rounds[index]!++;
    }
  }

  async #useLock(client: CoordinationClient): Promise<void> {
    while (!this.#isStopped) {
      const lock = await client.lock(`${this.#root}/lock`);
      if (!lock.lost.aborted) {
        if (this.#holder?.aborted === false) this.#anomalies.push(`${lock.token}: two holders`);
        this.#holder = lock.lost;
        this.#tokens.push(lock.token);
        await client.sync();
      }
      await lock.release();
    }
  }

  /** `VERBATIM_HISTORY` names a file that gets the history as JSON, for other checkers. */
  async check(t: Test): Promise<void> {
    this.#isStopped = true;
    await this.#loops;
    const file = process.env['VERBATIM_HISTORY'];
    if (file) writeFileSync(file, `${JSON.stringify(this.#history)}\n`, { flag: 'a' });
    const ascending = (numbers: readonly number[]) => numbers.toSorted((a, b) => a - b);
    t.strictSame(this.#anomalies, []);
    t.ok(
      isLinearizable(this.#history, { data: '', version: 0 }),
      `${this.#history.length} calls are linearizable`,
    );
    const expectedCounts = this.#counts.map((_, index) => index + 1);
    t.strictSame(ascending(this.#counts), expectedCounts, 'each addition took effect once');
    t.ok(this.#tokens.length > 1, 'the lock has changed hands');
    t.strictSame(this.#tokens, ascending([...new Set(this.#tokens)]), 'tokens grow');
    t.notOk(
      this.#clients.some(({ ended }) => ended.aborted),
      'no session has ended',
    );
  }
}
