/** Four of Fabric's orderers in this process, with the providers that connect each of them. */
import type { Test } from 'tap';
import { parseBlock } from '../../../ledger/block.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { verifyBlockSignatures } from '../../../ledger/fabric/block-signatures.ts';
import { fabricConfigOfBlock } from '../../../ledger/fabric/config.ts';
import type { LogEntry } from '../../../orderer/observability/log.ts';
import type { HostSettings } from '../../../orderer/settings/host-settings.ts';
import { defaultHostSettings } from '../../support/host-settings.ts';
import { until } from '../../support/until.ts';
import { FabricOrderers } from './registrars.ts';

type Transport = Partial<HostSettings['transport']>;

export class ProviderNetwork {
  /** By orderer: its connections, such as `shm to 2`, according to its log. */
  readonly #connections = new Map<number, Set<string>>();
  /** The providers of all connections that were ever made, in order. */
  readonly history: string[] = [];
  readonly #orderers: FabricOrderers;
  readonly #settings: HostSettings;

  private constructor(orderers: FabricOrderers, settings: HostSettings) {
    this.#orderers = orderers;
    this.#settings = settings;
  }

  static async start(t: Test, transports: readonly Transport[], settings = defaultHostSettings) {
    const orderers = await FabricOrderers.start(t);
    const network = new ProviderNetwork(orderers, settings);
    for (const [index, transport] of transports.entries())
      await network.restart(index + 1, transport);
    await Promise.all(
      orderers.orderers.map(({ registrar }) => registrar.join(orderers.configBlock)),
    );
    return network;
  }

  async restart(id: number, transport: Transport): Promise<void> {
    await this.#orderers.stop(this.#orderers.orderers[id - 1]!);
    const connections = new Set<string>();
    this.#connections.set(id, connections);
    const log = (entry: LogEntry): void => {
      const connection = `${entry['provider']} to ${entry['orderer']}`;
      if (entry.message === 'disconnected') connections.delete(connection);
      if (entry.message !== 'connected') return;
      connections.add(connection);
      this.history.push(String(entry['provider']));
    };
    const settings = {
      ...this.#settings,
      transport: { ...this.#settings.transport, ...transport },
    };
    await this.#orderers.startOrderer(id, { settings, log });
  }

  /** Waits until each pair of orderers is connected by this provider, and by no other. */
  untilConnected(providerOf: (one: number, other: number) => string): Promise<void> {
    const ids = [1, 2, 3, 4];
    return until(() =>
      ids.every((id) => {
        const connections = this.#connections.get(id)!;
        const has = (peer: number) => connections.has(`${providerOf(id, peer)} to ${peer}`);
        return connections.size === 3 && ids.every((peer) => peer === id || has(peer));
      }),
    );
  }

  /** Submits a transaction at one orderer, and checks its block at all as a peer would. */
  async order(t: Test, id: number, text: string): Promise<void> {
    const channels = this.#orderers.orderers.map(({ registrar }) => registrar.channels[0]!);
    const envelope = this.#orderers.envelope(text);
    const number = Math.max(...channels.map(({ height }) => height));
    await until(async () => (await channels[id - 1]!.order(envelope)).kind !== 'unavailable');
    await until(() => channels.every(({ height }) => height > number));
    const config = fabricConfigOfBlock(nodeCrypto, this.#orderers.configBlock);
    for (const channel of channels) {
      const [bytes] = await channel.blocks(number, 1, 1 << 20);
      const block = parseBlock(bytes!)!;
      t.strictSame(
        block.data.map((each) => Buffer.from(each)),
        [Buffer.from(envelope)],
        text,
      );
      t.equal(verifyBlockSignatures(config, block, 'v3'), undefined);
    }
  }
}
