/** Four orderers of a BFT channel, and a client that sends each transaction to all of them. */
import t from 'tap';
import { toHex } from '../../../base/text.ts';
import type { OrderResult } from '../../../fabric/channels/channel.ts';
import { isReady } from '../../../fabric/operations/health.ts';
import { parseBlock } from '../../../ledger/block.ts';
import { until } from '../../support/until.ts';
import { FabricOrderers } from '../support/registrars.ts';

t.test(
  'channel: one orderer carries a transaction, and the others if it does not',
  { timeout: 120_000 },
  async (t) => {
    const network = await FabricOrderers.start(t);
    const channels = await Promise.all(
      network.orderers.map(({ registrar }) => registrar.join(network.configBlock)),
    );
    await until(() => channels.every(isReady));
    const backups = () =>
      channels.filter(({ consenters }) => consenters.self !== consenters.leader);
    const connection = {};
    const sent: string[] = [];
    const send = async (envelope: Uint8Array, targets: typeof channels): Promise<string[]> => {
      const results = await Promise.all(
        targets.map(
          (each) =>
            new Promise<OrderResult>((resolve) =>
              each.orderForClient(envelope, connection, resolve),
            ),
        ),
      );
      return results.map(({ kind }) => kind).sort();
    };
    const sendNew = (targets: typeof channels): Promise<string[]> => {
      const envelope = network.envelope(`${sent.length}`);
      sent.push(toHex(envelope));
      return send(envelope, targets);
    };
    await until(async () => `${await sendNew(channels)}` === 'accepted,ordered,ordered,ordered');

    const unsigned = Uint8Array.from(network.envelope('forged'));
    unsigned[unsigned.length - 1]! ^= 1;
    t.strictSame(await send(unsigned, channels), Array(4).fill('unauthorised'));
    t.equal((await sendNew(backups()))[0], 'accepted');

    const readChain = async () =>
      (await channels[0]!.blocks(1, 1_000, 16 << 20)).flatMap((block) =>
        parseBlock(block)!.data.map(toHex),
      );
    await until(async () => (await readChain()).length >= sent.length);
    t.strictSame((await readChain()).sort(), sent.sort());
  },
);
