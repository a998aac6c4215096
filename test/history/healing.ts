/** Ends all faults, waits until the network has caught up, and reads the new blocks from every orderer. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client, Target } from './client.ts';
import { mayBeDropped } from './history.ts';
import { send } from './http.ts';
import { channels, type Network } from './network.ts';
import type { Workload } from './workload.ts';

/** Far more than a slow machine needs. A network that takes longer is stuck. */
const patienceMs = 300_000;

/** `event` may be a function, so that the error can name the last obstacle. */
export async function waitUntil(
  event: string | (() => string),
  hasHappened: () => Promise<boolean>,
): Promise<void> {
  for (const deadline = performance.now() + patienceMs; !(await hasHappened()); await sleep(100)) {
    if (performance.now() < deadline) continue;
    const what = typeof event === 'string' ? event : event();
    throw new Error(`waited in vain for ${patienceMs / 1000} s until ${what}`);
  }
}

export class Healing {
  readonly #network: Network;
  readonly #client: Client;
  readonly #workload: Workload;
  /** By channel, orderer and disk: the first block that was not read there. */
  readonly #cursors = new Map<string, number>();
  /** The operations before this one were awaited by an earlier healing. */
  #awaitedCount = 0;

  constructor(network: Network, client: Client, workload: Workload) {
    this.#network = network;
    this.#client = client;
    this.#workload = workload;
  }

  async heal(): Promise<void> {
    const network = this.#network;
    const { members } = network;
    network.links.heal();
    for (const id of members) {
      network.signal(id, 'SIGCONT');
      if (!network.hasExited(id)) network.start(id);
    }
    await this.#workload.useOrderers(members);
    let obstacle = '';
    const isReady = async (target: Target): Promise<boolean> => {
      const { status, body } = await send(network, target, { path: '/readyz' });
      if (status !== 200) obstacle = `${JSON.stringify(target)}: ${status} ${body}`;
      return status === 200;
    };
    await waitUntil(
      () => `all orderers are ready; ${obstacle}`,
      async () => {
        for (const id of members) if (network.hasExited(id)) throw network.describeExit(id);
        return (await Promise.all(this.#targets.map(isReady))).every(Boolean);
      },
    );
    await this.awaitAdmitted();
  }

  get #targets(): Target[] {
    return channels.flatMap((channel) =>
      this.#network.members.map((orderer) => ({ orderer, channel })),
    );
  }

  /** Waits until a client has read all that the running orderers have admitted or placed so far. */
  async awaitAdmitted(): Promise<void> {
    const { operations, healings } = this.#client.history;
    const processes = this.#network.members.flatMap((id) => this.#network.processOf(id) ?? []);
    healings.push({ at: performance.now(), processes });
    let due = operations
      .slice(this.#awaitedCount)
      .flatMap((each) => (each.kind === 'submit' && each.answer.kind === 'admitted' ? each : []))
      .filter(({ process = '' }) => processes.includes(process));
    this.#awaitedCount = operations.length;
    await waitUntil(
      () => `${due.length} admitted transactions are ordered`,
      async () => {
        for (const channel of channels) {
          await this.#readEverywhere(channel);
          const { blocks, gaps } = this.#client.channelOf(channel);
          const ids = new Set(
            blocks.flatMap(({ transactions }) => transactions.map(({ id }) => id)),
          );
          const isSettled = ({ id = '', start }: (typeof due)[number]): boolean =>
            ids.has(id) || gaps.some(({ seenAt }) => start < seenAt);
          due = due.filter((each) => each.channel !== channel || !isSettled(each));
        }
        if (due.length > 0) this.#readLogs();
        due = due.filter((each) => !mayBeDropped(this.#client.channelOf(each.channel), each));
        return due.length === 0;
      },
    );
  }

  /** No answer tells a client which blocks an orderer never had. */
  #readLogs(): void {
    const network = this.#network;
    for (const id of network.members) {
      const log = readFileSync(join(network.folderOf(id), 'log'), 'utf8');
      for (const line of log.match(/^\{.*(skipped pruned blocks|damaged block found).*\}$/gm) ??
        []) {
        const { time, channel = channels[0] } = JSON.parse(line);
        const { unsearchableAt } = this.#client.channelOf(channel);
        unsearchableAt[network.processOf(id) ?? 'none'] =
          Date.parse(time) - Date.now() + performance.now();
      }
    }
  }

  /** Each orderer must order a new transaction, and serve all its blocks up to that one. */
  async #readEverywhere(channel: string): Promise<void> {
    let oldestMin = Number.POSITIVE_INFINITY;
    for (const target of this.#targets.filter((each) => each.channel === channel)) {
      const key = `${channel} ${target.orderer} ${this.#network.disks.get(target.orderer)}`;
      let next = this.#cursors.get(key) ?? 0;
      let readFrom = 0;
      let last: number | undefined;
      await waitUntil(
        () =>
          `orderer ${target.orderer} ${last ? `serves block ${next}` : 'certifies'} of ${channel}`,
        async () => {
          last ??= await this.#workload.certify(target);
          if (last === undefined) return false;
          const range = await this.#client.readRange(target, next);
          next = range.oldest ?? range.next;
          readFrom = range.oldest ?? readFrom;
          return next > last;
        },
      );
      this.#cursors.set(key, next);
      oldestMin = Math.min(oldestMin, readFrom);
    }
    this.#recordGap(channel, oldestMin);
  }

  /** The blocks below `oldest` that no client has read are lost to the checker. */
  #recordGap(channel: string, oldest: number): void {
    const { blocks, gaps } = this.#client.channelOf(channel);
    const seen = new Set(blocks.map(({ number }) => number));
    let from = gaps.at(-1)?.to ?? 0;
    while (seen.has(from)) from++;
    if (from < oldest) gaps.push({ from, to: oldest, seenAt: performance.now() });
  }
}
