/** Clients that submit, repeat, read and stream at all orderers, whatever state these are in. */
import { generateKeyPairSync } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client, Target, Wait } from './client.ts';
import { type Envelope, signEnvelope } from './formats.ts';
import { channels, duplicateWindow, type Network } from './network.ts';
import { Random } from './random.ts';

/** Each stays with one orderer, so that one that hangs does not take the load from the others. */
const clientCount = 10;
const strangerKey = generateKeyPairSync('ed25519').privateKey;
const waits: readonly Wait[] = ['admitted', 'decided', 'certified', 'certified'];

/** What the clients remember of one channel. */
type Memory = {
  readonly envelopes: Envelope[];
  /** Envelopes without a place, which an impatient client repeats at another orderer. */
  readonly doubtful: Envelope[];
  /** The newest block that a client has heard of, and the newest one that it has read. */
  number: number;
  hash: string | undefined;
};

export class Workload {
  readonly #network: Network;
  readonly #client: Client;
  readonly #memories = new Map<string, Memory>(
    channels.map((name) => [name, { envelopes: [], doubtful: [], number: 0, hash: undefined }]),
  );
  readonly #running = new Set<Promise<unknown>>();
  readonly #loops: Promise<void>[] = [];
  #targets: readonly number[];
  #labelCount = 0;
  #isStopped = false;
  /** The first error of a client, such as an answer that cannot be parsed. */
  failure: unknown;

  constructor(network: Network, client: Client, seed: string) {
    this.#network = network;
    this.#client = client;
    this.#targets = network.members;
    client.onBlock = (channel, { number, hash }) => {
      const memory = this.#memoryOf(channel);
      if (number >= memory.number) Object.assign(memory, { number, hash });
    };
    for (let index = 0; index < clientCount; index++) {
      const random = new Random(`${seed} client ${index}`);
      const orderer = () => this.#targets[index % this.#targets.length] as number;
      this.#repeat(
        () => this.#act(random, { orderer: orderer(), channel: random.pick(channels) }),
        () => random.between(5, 120),
      );
    }
    // Signatures are made at once while a stream waits, so the first channel often has none.
    this.#follow(new Random(`${seed} streams`), 'main', 3_000);
    // The second channel may be pruned, so one client keeps reading it.
    this.#follow(new Random(`${seed} archive`), 'second', 20);
  }

  /** Resolves when all requests to other orderers have ended. */
  async useOrderers(targets: readonly number[]): Promise<void> {
    this.#targets = targets;
    await Promise.allSettled(this.#running);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  /** Submits a new transaction. Returns its block number if it is certified in time. */
  async certify(target: Target): Promise<number | undefined> {
    const answer = await this.#client.submit(target, this.#sign(target.channel), 'certified');
    return answer.kind === 'certified' ? answer.place.number : undefined;
  }

  /** Submits more than the duplicate window holds, however slow the other clients are. */
  async outlastWindow(orderer: number): Promise<void> {
    for (const channel of channels) {
      for (const _ of [1, 2, 3]) {
        const envelopes = Array.from({ length: duplicateWindow / 2 }, () => this.#sign(channel));
        await this.#client.submitList({ orderer, channel }, envelopes, 'certified');
      }
    }
  }

  #repeat(step: () => Promise<unknown>, pauseMs: () => number): void {
    const loop = async (): Promise<void> => {
      while (!this.#isStopped) {
        const running = step();
        this.#running.add(running);
        await running.catch((error) => (this.failure ??= error));
        this.#running.delete(running);
        await sleep(pauseMs());
      }
    };
    this.#loops.push(loop());
  }

  #follow(random: Random, channel: string, pauseMsMax: number): void {
    let next = 1;
    const stream = async (): Promise<void> => {
      const target = { orderer: random.pick(this.#targets), channel };
      const from = next;
      next = await this.#client.stream(target, from, random.between(200, 800), random.isOneIn(2));
      // Its next block may have been pruned.
      if (next === from && random.isOneIn(10)) next = Math.max(1, this.#memoryOf(channel).number);
    };
    this.#repeat(stream, () => random.between(0, pauseMsMax));
  }

  #memoryOf(channel: string): Memory {
    return this.#memories.get(channel) as Memory;
  }

  #nextLabel(): string {
    return `t${++this.#labelCount}`;
  }

  #sign(channel: string): Envelope {
    const envelope = signEnvelope(this.#network.clientKey, channel, this.#nextLabel());
    this.#memoryOf(channel).envelopes.push(envelope);
    return envelope;
  }

  /** Mostly one of the newest envelopes, and otherwise any. */
  #recall(random: Random, channel: string): Envelope {
    const { envelopes } = this.#memoryOf(channel);
    if (envelopes.length === 0) return this.#sign(channel);
    return random.pick(random.isOneIn(4) ? envelopes : envelopes.slice(-30));
  }

  #act(random: Random, target: Target): Promise<unknown> {
    const { channel } = target;
    const [client, memory, wait] = [this.#client, this.#memoryOf(channel), random.pick(waits)];
    const recall = (): Envelope => this.#recall(random, channel);
    const submit = () => this.#submitAndRead(random, target, this.#sign(channel), wait);
    const repeat = () =>
      this.#submitAndRead(random, target, memory.doubtful.pop() ?? recall(), wait);
    const submitList = () => {
      const fresh = Array.from({ length: random.between(5, 20) }, () => this.#sign(channel));
      return client.submitList(target, [recall(), ...fresh], wait);
    };
    const readStatus = () => client.readStatus(target, recall().id);
    const number = Math.max(0, memory.number + random.between(-2, 2));
    const readsOfBlocks = [
      () => client.readBlock(target, number, random.isOneIn(2)),
      () => client.readBlock(target, 'latest'),
    ];
    // For these, a pruned block looks like one that never existed.
    const readsOfWholeChain = [
      () => client.readBlock(target, memory.hash ?? 'latest'),
      () => client.readReceipt(target, recall().id),
      () => client.readList(target, number),
    ];
    return random.pick([
      ...[submit, submit, submit, submitList, submitList, repeat, repeat, readStatus, readStatus],
      () => this.#submitInvalid(random, target, wait),
      () => this.#submitData(target, wait),
      ...readsOfBlocks,
      ...(channel === 'main' ? readsOfWholeChain : []),
    ])();
  }

  async #submitAndRead(random: Random, target: Target, envelope: Envelope, wait: Wait) {
    const memory = this.#memoryOf(target.channel);
    const answer = await this.#client.submit(target, envelope, wait);
    if ('place' in answer) memory.number = Math.max(memory.number, answer.place.number);
    else if (random.isOneIn(2)) memory.doubtful.push(envelope);
    if (answer.kind === 'certified' && random.isOneIn(2))
      await this.#client.readStatus(target, envelope.id);
  }

  /** An envelope with a wrong signature, of a stranger, or with the id of another one. */
  #submitInvalid(random: Random, target: Target, wait: Wait): Promise<unknown> {
    const [{ channel }, { clientKey }] = [target, this.#network];
    const defect = random.pick(['signature', 'stranger', 'id'] as const);
    const nonce = defect === 'id' ? this.#recall(random, channel).nonce : undefined;
    // Once its rival is pruned, an envelope that was rejected for its id may be ordered. So it is sent once.
    const key = defect === 'stranger' ? strangerKey : clientKey;
    const envelope = signEnvelope(key, channel, this.#nextLabel(), nonce);
    if (defect === 'signature')
      envelope.bytes.fill(1, envelope.bytes.length - 40, envelope.bytes.length - 36);
    return this.#client.submit(target, envelope, wait);
  }

  /** A key holds at the orderer that has taken it, so the repeat goes there. */
  async #submitData(target: Target, wait: Wait): Promise<void> {
    const { disks } = this.#network;
    const [label, disk] = [this.#nextLabel(), disks.get(target.orderer)];
    await this.#client.submitData(target, label, wait);
    if (disks.get(target.orderer) === disk)
      await this.#client.submitData(target, label, 'certified');
  }
}
