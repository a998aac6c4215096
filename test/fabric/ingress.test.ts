/** Orderers behind haproxy, which passes TLS through and routes by the server name. */
import { readFileSync } from 'node:fs';
import t from 'tap';
import { administratorMspFolder, ordererMsp } from '../../cli/fabric/home.ts';
import { blockFile } from '../../cli/network/fabric-files.ts';
import { loadLocalMsp } from '../../fabric/settings/local-msp.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import { textField } from '../../ledger/protobuf.ts';
import { skipReason } from '../support/programs.ts';
import { until } from '../support/until.ts';
import { createUpdate } from './support/config-updates.ts';
import { IngressNetwork } from './support/ingress-network.ts';

const consenters = [1, 2, 3, 4];

/** An update of the first config that sets another `BatchTimeout`. */
function createTimeoutUpdate({ network }: IngressNetwork): Uint8Array {
  const config = fabricConfigOfBlock(nodeCrypto, readFileSync(blockFile(network)));
  const { identity } = loadLocalMsp({
    id: ordererMsp,
    folder: administratorMspFolder(network.home),
  });
  return createUpdate(config, identity, 'Orderer/values/BatchTimeout', textField(1, '3s'));
}

const options = { skip: skipReason('haproxy', 'containers'), timeout: 180_000 };

t.test(
  'ingress: orderers connect, order and follow through TLS passthrough',
  options,
  async (t) => {
    const orderers = await IngressNetwork.create(t);
    const untilHeight = (id: number, height: number) =>
      until(async () => (await orderers.readiness(id)).channels[0]!.height >= height);
    const settings = { ORDERER_VERBATIM_STANDSTILLTIMEOUT: '1s' };
    await Promise.all([...consenters, 5].map((id) => orderers.start(id, settings)));
    for (const id of consenters) t.equal(await orderers.join(id), 201);

    // Without the proxy, no orderer reaches another one.
    const cause =
      /has stood still.*no connection to 2 \(.*TLS to o2\.localhost:\d+: .*ECONNREFUSED/;
    await until(async () => cause.test((await orderers.askOperations(1, '/healthz')).text));
    t.equal((await orderers.askOperations(1, '/readyz')).status, 503);
    t.match((await orderers.askOperations(1, '/metrics')).text, /^verbatim_channel_ready\S* 0$/m);

    orderers.startProxy();
    for (const id of consenters) await until(async () => (await orderers.readiness(id)).ready);
    t.equal((await orderers.askOperations(1, '/healthz')).status, 200);
    t.equal(await orderers.submit(2, 'x'.repeat(900_000)), 200);
    // Either orderer of a pair may dial, and only that one logs the route.
    t.match([...orderers.logs.values()].join('\n'), /connected .*route=TLS/);

    // Each config has connections of its own.
    t.equal(await orderers.update(1, createTimeoutUpdate(orderers)), 201);
    await untilHeight(3, 3);
    t.equal(await orderers.join(5, await orderers.block(3, 2)), 201);
    await untilHeight(5, 3);

    await orderers.stop(1);
    t.equal(await orderers.submit(3, 'without the first primary'), 200);
    await untilHeight(5, 4);
    t.match(await orderers.readiness(5), { channels: [{ relation: 'follower', height: 4 }] });
  },
);
