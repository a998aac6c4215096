/** The check behind `verbatim rdma check`, over `tcp`. `vm/nic.test.ts` runs it on a NIC. */
import t from 'tap';
import { checkTransfers } from '../../rdma-binding/transfer-check.ts';
import { RecordingDevice } from '../support/recording-device.ts';
import { loopbackAddress } from '../support/test-addresses.ts';

t.test('transfer check: sends, writes and reads in both directions', async (t) => {
  const result = await checkTransfers('tcp', loopbackAddress(), 200_000);
  const bytes = 2_107_638;
  t.strictSame(result, { kind: 'passed', messages: 102, writtenBytes: bytes, readBytes: bytes });
});

t.test('transfer check: names the step that has failed, and the cause', async (t) => {
  t.match(await checkTransfers('tcp', 'no-port'), { reason: /^listening failed: invalid address/ });
  t.match(await checkTransfers('other', ''), { reason: /^opening the device failed: .*unknown/ });
  const [{ device }, address] = [new RecordingDevice('tcp'), loopbackAddress()];
  t.teardown(() => device.close());
  device.listen(address);
  t.strictSame(await checkTransfers('tcp', address), { kind: 'addressInUse' });
});
