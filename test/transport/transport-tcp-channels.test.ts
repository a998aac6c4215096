/** The TCP port that the channels of a process share. */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import t from 'tap';
import { splitAddress } from '../../orderer/transport/listen-addresses.ts';
import { rdmaTransport } from '../../orderer/transport/rdma-transport.ts';
import { loadAddon } from '../../rdma-binding/addon.ts';
import {
  channelsSuite,
  createAddresses,
  createOrderers,
  expectExchange,
} from '../conformance/channels.ts';
import { linkSizesSuite } from '../conformance/link-sizes.ts';
import { until } from '../deployment/tools.ts';
import { RecordingReceiver } from '../support/recording-receiver.ts';

channelsSuite('tcp');
linkSizesSuite('tcp');

t.test(
  'shared port: connects to a transport that listens for itself, as earlier versions do',
  async (t) => {
    for (const earlier of [0, 1]) {
      const orderers = createOrderers(t);
      const addresses = await createAddresses(t, 'tcp');
      const epoch = orderers.createEpoch('first');
      const { consenters } = epoch.config;
      const transport = rdmaTransport({
        provider: 'tcp',
        self: earlier,
        peers: consenters.map(({ key }, i) => ({
          key,
          address: Object.values(addresses)[i] ?? '',
        })),
        signer: orderers.orderers[earlier]!.signer,
        cluster: epoch.id,
        registerCount: epoch.board.registerCount,
      });
      t.teardown(() => transport.close());
      const own = { transport, recorder: new RecordingReceiver(transport), lines: [] };
      await transport.start(own.recorder);
      const shared = await orderers.open(1 - earlier, epoch, { addresses });
      await expectExchange(t, earlier === 0 ? [own, shared] : [shared, own], 'tcp');
    }
  },
);

t.test('shared port: an address in use is an error, and can be used once it is free', async (t) => {
  const orderers = createOrderers(t);
  const addresses = await createAddresses(t, 'tcp');
  const other = createServer();
  await once(other.listen(splitAddress(addresses[1])), 'listening');
  const epoch = orderers.createEpoch('first');
  await t.rejects(orderers.open(0, epoch, { addresses }), {
    message: `address in use by another process: ${addresses[1]}`,
  });
  await once(other.close(), 'close');
  const pair = await Promise.all([0, 1].map((self) => orderers.open(self, epoch, { addresses })));
  await expectExchange(t, pair, 'tcp');
});

t.test('shared port: a stranger is counted, and an outdated addon is logged', async (t) => {
  const orderers = createOrderers(t);
  const addresses = await createAddresses(t, 'tcp');
  const { transport, lines } = await orderers.open(1, orderers.createEpoch('first'), { addresses });
  const sendRequest = (): void => {
    const socket = connect(splitAddress(addresses[2])).on('error', () => {});
    socket.resume().end('GET / HTTP/1.1\r\n\r\n');
  };
  sendRequest();
  await until(() => transport.counters()['strangersRefused'] === 1);

  const addon = loadAddon() as { duplicateSocket: unknown };
  const { duplicateSocket } = addon;
  t.teardown(() => Object.assign(addon, { duplicateSocket }));
  addon.duplicateSocket = undefined;
  sendRequest();
  await until(() => lines.some(({ level }) => level === 'error'));
  t.match(lines.at(-1), { why: /the native addon is outdated/ });
});
