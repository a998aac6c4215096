/** Tests a transport between processes that are killed, restarted, suspended and resumed. */

import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import t, { type Test } from 'tap';
import { rdmaTransport } from '../../orderer/transport/rdma-transport.ts';
import type { Transport } from '../../orderer/transport/transport.ts';
import { recordBytesMax, rings } from '../../rdma-binding/interface.ts';
import { RecordingReceiver } from '../support/recording-receiver.ts';
import {
  createTransportGroup,
  type OrdererDescription,
  type Provider,
} from '../support/transport-group.ts';

const registerCount = 64;

function startProcess(t: Test, orderer: OrdererDescription): ChildProcess {
  const program = new URL('../support/echo-process.js', import.meta.url);
  const child = fork(program, [JSON.stringify(orderer)]);
  t.teardown(() => child.kill('SIGKILL'));
  return child;
}

/** Starts three orderers: `self` in this process, the others in child processes. */
async function startCluster(
  t: Test,
  provider: Provider,
  self: number,
): Promise<{
  transport: Transport;
  recorder: RecordingReceiver;
  children: Map<number, ChildProcess>;
  restart: (id: number) => void;
}> {
  const group = createTransportGroup(provider, 3, registerCount);
  const transport = rdmaTransport(group.options[self]!);
  t.teardown(async () => {
    await transport.close();
    group.close();
  });
  const recorder = new RecordingReceiver(transport);
  await transport.start(recorder);
  const children = new Map<number, ChildProcess>();
  const restart = (id: number): void => {
    children.set(id, startProcess(t, group.descriptions[id]!));
  };
  for (const id of [0, 1, 2]) if (id !== self) restart(id);
  await recorder.next('up', 2);
  return { transport, recorder, children, restart };
}

/** Sends a proposal to a peer and returns its answer. */
async function echo(member: { transport: Transport; recorder: RecordingReceiver }, peer: number) {
  const { transport, recorder } = member;
  const count = recorder.arrivals.filter(({ kind }) => kind === 'proposal').length;
  t.ok(transport.sendProposal(peer, Buffer.from(`to ${peer}`)));
  transport.flush();
  const answer = (await recorder.next('proposal', count + 1)).at(-1)!;
  return `${answer.peer}: ${answer.bytes}`;
}

export function processSuite(provider: Provider): void {
  for (const self of [0, 2]) {
    const role = self === 0 ? 'dials' : 'is dialled';
    t.test(
      `${provider} transport: an orderer that ${role} reconnects to a restarted peer (X10)`,
      async (t) => {
        const member = await startCluster(t, provider, self);
        const { recorder, children, restart } = member;
        t.equal(await echo(member, 1), '1: to 1');
        for (let round = 0; round < 2; round += 1) {
          recorder.clear();
          const child = children.get(1)!;
          child.kill('SIGKILL');
          await recorder.next('down');
          if (child.exitCode === null && child.signalCode === null) await once(child, 'exit');
          restart(1);
          await recorder.next('up');
          t.equal(await echo(member, 1), '1: to 1');
          t.equal(await echo(member, 2 - self), `${2 - self}: to ${2 - self}`);
        }
      },
    );
  }

  t.test(
    `${provider} transport: a suspended peer does not delay others, and continues when resumed`,
    async (t) => {
      const member = await startCluster(t, provider, 0);
      const { transport, recorder, children } = member;
      children.get(1)!.kill('SIGSTOP');
      // More than the payload ring can hold. Registers are written nevertheless.
      for (let i = 0; i < 5; i += 1)
        transport.broadcastPayload([Buffer.alloc(recordBytesMax[rings.payload])], 0);
      t.ok(transport.counters()['payloadPassedOver']! > 0);
      for (let register = 0; register < registerCount; register += 1)
        transport.writeRegister(1, register, Buffer.alloc(48, 1));
      t.equal(await echo(member, 2), '2: to 2');
      children.get(1)!.kill('SIGCONT');
      t.equal(await echo(member, 1), '1: to 1');
      t.notOk(recorder.arrivals.some(({ kind }) => kind === 'down'));
    },
  );
}
