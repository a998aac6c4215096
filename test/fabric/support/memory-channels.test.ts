import t from 'tap';
import { parseBlock } from '../../../ledger/block.ts';
import { encodeEnvelope, encodePayload, headerTypes } from '../../../ledger/envelope.ts';
import { toUtf8 } from '../../../ledger/protobuf.ts';
import { memoryConfig, TestOrganisation } from '../../support/fabric/organisation.ts';
import { MemoryChannel, MemoryRegistrar } from './memory-channels.ts';

const organisation = new TestOrganisation('Org1MSP');
const client = organisation.identity('client');

function transaction(nonce: string, signer = client): Uint8Array {
  const payload = encodePayload({
    type: headerTypes.endorserTransaction,
    channel: 'mychannel',
    timestampMs: 0,
    creator: signer.serialized,
    nonce: toUtf8(nonce),
    data: toUtf8('data'),
  });
  return encodeEnvelope(payload, signer.signer.sign(payload));
}

t.test('memory channel: orders an envelope once, and only with a valid signature', async (t) => {
  const channel = new MemoryChannel({
    config: memoryConfig([organisation]),
    cutsAutomatically: false,
  });
  const heights: number[] = [];
  const unsubscribe = channel.onHeight((height) => heights.push(height));
  const stranger = new TestOrganisation('Org1MSP').identity('client');
  t.same(await channel.order(transaction('a', stranger)), { kind: 'unauthorised' });
  t.same(await channel.order(transaction('a')), { kind: 'accepted' });
  t.same(await channel.order(transaction('a')), { kind: 'pending' });
  channel.cut();
  t.same(await channel.order(transaction('a')), { kind: 'ordered' });
  t.same(heights, [2]);
  const [block = new Uint8Array(0)] = await channel.blocks(1, 10, 1000);
  t.equal(parseBlock(block)?.data.length, 1);
  unsubscribe();
  t.equal(channel.listenerCount, 0);
});

t.test('memory registrar: joins and removes channels', async (t) => {
  const config = memoryConfig([organisation], { channel: 'second' });
  const channel = new MemoryChannel({ config: memoryConfig([organisation]) });
  const registrar = new MemoryRegistrar([channel], () => config);
  let changes = 0;
  registrar.onChange(() => changes++);
  const [block = new Uint8Array(0)] = await channel.blocks(0, 1, 1);
  t.equal((await registrar.join(block)).height, 1);
  t.same(
    registrar.channels.map(({ name }) => name),
    ['mychannel', 'second'],
  );
  await t.rejects(registrar.join(block), { message: 'channel already exists' });
  await registrar.remove('second');
  await t.rejects(registrar.remove('second'), { message: 'channel does not exist' });
  t.equal(changes, 2);
});
