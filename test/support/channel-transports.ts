/** Orderers of one process whose transports are opened from settings, for any number of channels. */
import { randomBytes } from 'node:crypto';
import { makeGenesis } from '../../ledger/config/genesis.ts';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { type Epoch, epochFromBlock } from '../../orderer/epoch/epoch.ts';
import type { LogEntry } from '../../orderer/observability/log.ts';
import type { HostSettings } from '../../orderer/settings/host-settings.ts';
import { splitAddress } from '../../orderer/transport/listen-addresses.ts';
import { transportOpener } from '../../orderer/transport/open-transport.ts';
import { SharedPorts } from '../../orderer/transport/shared-port.ts';
import { defaultHostSettings } from './host-settings.ts';
import { RecordingReceiver } from './recording-receiver.ts';
import { loopbackAddress } from './test-addresses.ts';

export type OpenedTransport = Awaited<ReturnType<ChannelTransports['open']>>;

export class ChannelTransports {
  /** By position. The consenter ids count from 1. */
  readonly orderers = [1, 2, 3, 4].map((id) => ({
    id,
    signer: generateSigner('ed25519').signer,
    /** Its address in the channel config. */
    ...splitAddress(loopbackAddress()),
    ports: new SharedPorts(),
  }));
  readonly #closers: (() => unknown)[] = [];

  createEpoch(channel: string): Epoch {
    const consenters = this.orderers.map(({ id, host, port, signer }) => {
      return { id, host, port, mspId: 'OrdererMSP', identity: signer.publicKeyPem };
    });
    const administrators = [serializedIdentity('OrdererMSP', consenters[0]!.identity)];
    const content = { channel, consenters, writers: 'anyone', administrators } as const;
    const genesis = makeGenesis({ ...content, timestampMs: 0, nonce: randomBytes(24) });
    return epochFromBlock(nodeCrypto, genesis);
  }

  /** Opens the port that each of Fabric's orderers shares with its clients. */
  async listenAsFabric(): Promise<void> {
    for (const { host, port, ports } of this.orderers) {
      const server = ports.createServer((socket) => socket.destroy(), 60_000);
      await new Promise<void>((resolve) => server.listen(port, host, resolve));
      this.#closers.push(() => server.close());
    }
  }

  /** Starts a transport. The channel `first` is the first one of a REST orderer. */
  async open(self: number, epoch: Epoch, changes: Partial<HostSettings['transport']>) {
    const { signer, ports } = this.orderers[self]!;
    const { channel } = epoch.config;
    const lines: LogEntry[] = [];
    const transport = transportOpener({
      settings: () => ({ ...defaultHostSettings.transport, ...changes }),
      channel,
      isFirstChannel: channel === 'first',
      sharedPorts: ports.connectChannel(),
      log: (entry) => lines.push(entry),
    })(epoch, self, signer);
    this.#closers.push(() => transport.close());
    const recorder = new RecordingReceiver(transport);
    await transport.start(recorder);
    return { transport, recorder, lines };
  }

  async close(): Promise<void> {
    for (const close of this.#closers.splice(0)) await close();
  }
}
