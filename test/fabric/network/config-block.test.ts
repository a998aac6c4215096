import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { readMspFolder } from '../../../fabric/settings/msp-folder.ts';
import { parseBlock } from '../../../ledger/block.ts';
import { type ChannelOptions, createConfigBlock } from '../../../ledger/config/fabric-genesis.ts';
import { fromUtf8, getBytes, getRepeatedBytes, getUint } from '../../../ledger/protobuf.ts';
import { root } from '../../support/sources.ts';

/** Files of a real network, made by Fabric's `cryptogen` and `configtxgen`. */
const vectors = join(root, 'test/vectors/fabric');
const certificates = join(vectors, 'crypto-config-bft');
const ordererFolder = join(certificates, 'ordererOrganizations/example.com');

/** The options with which `configtxgen` made `mychannel.block`. */
async function vectorOptions(): Promise<ChannelOptions> {
  const consenters = ['orderer', 'orderer2', 'orderer3', 'orderer4'].map((name, index) => {
    const folder = join(ordererFolder, `orderers/${name}.example.com`);
    const [identity = ''] = readdirSync(join(folder, 'msp/signcerts'));
    const tlsCertificate = readFileSync(join(folder, 'tls/server.crt'), 'utf8');
    return {
      id: index + 1,
      host: '127.0.0.1',
      port: 6050 + index,
      mspId: 'OrdererMSP',
      identity: readFileSync(join(folder, 'msp/signcerts', identity), 'utf8'),
      clientTlsCertificate: tlsCertificate,
      serverTlsCertificate: tlsCertificate,
    };
  });
  const peerOrganisation = async (number: number, port: number) => ({
    name: `Org${number}MSP`,
    mspId: `Org${number}MSP`,
    msp: readMspFolder(
      join(certificates, `peerOrganizations/org${number}.example.com/msp`),
      `Org${number}MSP`,
    ),
    anchorPeers: [{ host: '127.0.0.1', port }],
  });
  return {
    channel: 'mychannel',
    peers: '3',
    ordererOrganisation: {
      name: 'OrdererOrg',
      mspId: 'OrdererMSP',
      msp: readMspFolder(join(ordererFolder, 'msp'), 'OrdererMSP'),
    },
    consenters,
    peerOrganisations: [await peerOrganisation(1, 7051), await peerOrganisation(2, 7055)],
    timestampMs: 1_795_420_903_000,
    nonce: Buffer.from('1a4e55edf64ce9695ee21d0c1748b7919fa5b6877192fefa', 'hex'),
  };
}

const payloadOf = (block: Uint8Array): Uint8Array => getBytes(parseBlock(block)!.data[0]!, 1);

/** Every element of the config by its path, so that the order of maps does not matter. */
function elementsOf(block: Uint8Array): Record<string, string> {
  const elements: Record<string, string> = {};
  const visit = (path: string, group: Uint8Array): void => {
    elements[path] = fromUtf8(getBytes(group, 5));
    for (const entry of getRepeatedBytes(group, 2)) {
      visit(`${path}/${fromUtf8(getBytes(entry, 1))}`, getBytes(entry, 2));
    }
    for (const [number, kind] of [
      [3, 'value'],
      [4, 'policy'],
    ] as const) {
      for (const entry of getRepeatedBytes(group, number)) {
        const name = `${kind} ${path}/${fromUtf8(getBytes(entry, 1))}`;
        elements[name] = Buffer.from(getBytes(entry, 2)).toString('latin1');
      }
    }
  };
  visit('', getBytes(getBytes(getBytes(payloadOf(block), 2), 1), 2));
  return elements;
}

t.test('config block: equals that of configtxgen, for equal options', async (t) => {
  const ours = createConfigBlock(await vectorOptions());
  const theirs = Uint8Array.from(readFileSync(join(vectors, 'bft-nano/mychannel.block')));
  t.strictSame(getBytes(payloadOf(ours), 1), getBytes(payloadOf(theirs), 1), 'headers');
  t.strictSame(parseBlock(ours)?.metadata, parseBlock(theirs)?.metadata);
  const [made, expected] = [elementsOf(ours), elementsOf(theirs)];
  t.strictSame(Object.keys(made).sort(), Object.keys(expected).sort());
  // That network has other limits for batches and other rules for its applications.
  t.strictSame(
    Object.keys(expected).filter((name) => made[name] !== expected[name]),
    [
      'value /Orderer/ConsensusType',
      'value /Orderer/BatchSize',
      'policy /Application/Endorsement',
      'policy /Application/LifecycleEndorsement',
    ],
  );
});

t.test('config block: equal options give equal bytes', async (t) => {
  const options = await vectorOptions();
  const reversed = { ...options, peerOrganisations: options.peerOrganisations.toReversed() };
  t.strictSame(createConfigBlock(options), createConfigBlock(reversed));
});

t.test('config block: peers of version 2.5 find a Raft channel in it', async (t) => {
  const elements = elementsOf(createConfigBlock({ ...(await vectorOptions()), peers: '2.5' }));
  t.notOk('value /Orderer/Orderers' in elements, 'these peers refuse unknown values');
  t.match(elements['value /Capabilities'], /V2_0/);
  t.match(elements['value /Orderer/ConsensusType'], /etcdraft/);
  const policy = Buffer.from(elements['policy /Orderer/BlockValidation'] ?? '', 'latin1');
  const rule = getBytes(getBytes(getBytes(getBytes(policy, 2), 2), 2), 2);
  t.equal(getUint(rule, 1), 3, 'three of four orderers sign a block');
});
