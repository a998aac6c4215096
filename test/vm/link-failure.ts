/**
 * Tests the fallback to TCP: a NIC appears after the start of its orderers, loses its link under
 * load, and is replaced by another one. With real NICs a restored link would be used again. Not
 * here: the connection manager of soft-RoCE recovers only when the NIC itself is removed.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { FallbackTransport } from '../../orderer/transport/fallback-transport.ts';
import type { RdmaOptions } from '../../orderer/transport/rdma-options.ts';
import { rdmaTransport } from '../../orderer/transport/rdma-transport.ts';
import { RecordingReceiver } from '../support/recording-receiver.ts';
import { createTransportGroup } from '../support/transport-group.ts';
import { nicScript, runShell, withHosts } from './soft-roce.ts';

const address = '10.9.8.1';
const attachNic = (nic: string, netdev: string): void =>
  runShell(`
    ip link add ${netdev} type veth peer name ${netdev}-far
    ip address add ${address}/24 dev ${netdev}
    ip link set ${netdev} up
    ip link set ${netdev}-far up
    ${nicScript(nic, netdev)}`);

async function start(t: Test, verbsOptions: RdmaOptions, tcpOptions: RdmaOptions) {
  const logged: string[] = [];
  const log = (message: string): void => {
    if (message.startsWith('RDMA device')) logged.push(message);
  };
  const nicTransport = rdmaTransport({ ...withHosts(verbsOptions, [address, address]), log });
  const createTcpTransport = (shouldConnect: (peer: number) => boolean) =>
    rdmaTransport({ ...tcpOptions, shouldConnect });
  const transport = new FallbackTransport(nicTransport, createTcpTransport, () =>
    logged.push('no nic yet'),
  );
  t.teardown(() => transport.close());
  const recorder = new RecordingReceiver(transport);
  await transport.start(recorder);
  return { nicTransport, transport, recorder, logged };
}

export function linkFailureSuite(): void {
  t.test(
    'verbs: a peer without a working NIC is reached by TCP until it has one (X10 X22 X23)',
    async (t) => {
      const [verbsGroup, tcpGroup] = [
        createTransportGroup('verbs', 2, 64),
        createTransportGroup('tcp', 2, 64),
      ];
      for (const { close } of [verbsGroup, tcpGroup]) t.teardown(close);
      const first = await start(t, verbsGroup.options[0]!, tcpGroup.options[0]!);
      const second = await start(t, verbsGroup.options[1]!, tcpGroup.options[1]!);
      const expectDelivery = async (text: string): Promise<void> => {
        while (!first.transport.sendProposal(1, Buffer.from(text))) await sleep(50);
        first.transport.flush();
        const [received] = await second.recorder.next('proposal');
        t.equal(String(received!.bytes), text);
        second.recorder.clear();
      };

      await expectDelivery('by tcp');
      attachNic('rxe1', 'veth2');
      while (!first.nicTransport.isConnected(1)) await sleep(50);
      await expectDelivery('by nic');
      runShell('ip link set veth2 down');
      while (first.nicTransport.isConnected(1)) await sleep(50);
      await expectDelivery('by tcp');
      t.notOk(first.nicTransport.isConnected(1));

      // The system removes a NIC when no process has it open. The processes close it when they see
      // another one.
      const deletion = once(spawn('rdma', ['link', 'delete', 'rxe1']), 'exit');
      runShell(`ip address delete ${address}/24 dev veth2`);
      attachNic('rxe2', 'veth4');
      while (!first.nicTransport.isConnected(1)) await sleep(50);
      await expectDelivery('by the second nic');
      t.strictSame(await deletion, [0, null]);
      for (const { logged } of [first, second])
        t.strictSame(logged, ['no nic yet', 'RDMA device lost', 'RDMA device available again']);
    },
  );
}
