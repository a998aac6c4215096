/** Conformance tests for every implementation of `Transport`. */

import { createHash } from 'node:crypto';
import t, { type Test } from 'tap';
import { frameBytesMax } from '../../orderer/transport/frames.ts';
import type { PeerId, Transport } from '../../orderer/transport/transport.ts';
import { recordBytesMax, rings } from '../../rdma-binding/interface.ts';
import { RecordingReceiver } from '../support/recording-receiver.ts';

/** Creates the transports of a group of orderers. */
export type TransportGroup = {
  /** May be called again for the same orderer after its transport was closed. */
  transport(self: PeerId): Transport;
  end(): void;
};

export const registerCount = 64;

type Member = { transport: Transport; recorder: RecordingReceiver };

export function transportSuite(name: string, makeGroup: (n: number) => TransportGroup): void {
  async function start(group: TransportGroup, self: PeerId): Promise<Member> {
    const transport = group.transport(self);
    const recorder = new RecordingReceiver(transport);
    await transport.start(recorder);
    return { transport, recorder };
  }

  /** Starts n transports and waits until all are connected to each other. */
  async function connect(
    t: Test,
    n: number,
  ): Promise<{ group: TransportGroup; members: Member[] }> {
    const group = makeGroup(n);
    const members: Member[] = [];
    t.teardown(async () => {
      for (const { transport } of members) await transport.close();
      group.end();
    });
    for (let id = 0; id < n; id += 1) members.push(await start(group, id));
    for (const { recorder } of members) await recorder.next('up', n - 1);
    return { group, members };
  }

  t.test(
    `${name} transport: a batch reaches every peer, with the hashes of its two parts`,
    async (t) => {
      const { members } = await connect(t, 4);
      const envelopes = Buffer.alloc(100_000, 'envelopes');
      members[1]!.transport.broadcastPayload(
        [Buffer.from('head'), Buffer.from('er'), envelopes],
        6,
      );
      members[1]!.transport.flush();
      for (const id of [0, 2, 3]) {
        const [record] = await members[id]!.recorder.next('payload');
        t.equal(record!.peer, 1);
        t.equal(record!.split, 6);
        t.ok(record!.bytes.equals(Buffer.concat([Buffer.from('header'), envelopes])));
        t.ok(
          record!.hashes.equals(Buffer.concat([sha256(Buffer.from('header')), sha256(envelopes)])),
        );
      }
    },
  );

  t.test(
    `${name} transport: batches of the maximum size are delivered repeatedly (R66)`,
    async (t) => {
      const { members } = await connect(t, 2);
      const [sender, receiver] = members as [Member, Member];
      for (let round = 1; round <= 12; round += 1) {
        const bytes = Buffer.alloc(recordBytesMax[rings.payload], round);
        sender.transport.broadcastPayload([bytes], round);
        sender.transport.flush();
        const records = await receiver.recorder.next('payload', round);
        t.ok(records.at(-1)!.bytes.equals(bytes));
      }
    },
  );

  t.test(`${name} transport: proposals reach only the addressed peer, in order`, async (t) => {
    const { members } = await connect(t, 3);
    const texts = Array.from({ length: 100 }, (_, i) => `pre-prepare ${i}`);
    for (const text of texts) t.ok(members[0]!.transport.sendProposal(2, Buffer.from(text)));
    members[0]!.transport.flush();
    const records = await members[2]!.recorder.next('proposal', texts.length);
    t.strictSame(
      records.map(({ bytes }) => bytes.toString()),
      texts,
    );
    t.notOk(members[1]!.recorder.arrivals.some(({ kind }) => kind === 'proposal'));
  });

  t.test(`${name} transport: a message to all reaches each connected peer`, async (t) => {
    const { group, members } = await connect(t, 4);
    const { transport, recorder } = members[1]!;
    await members[2]!.transport.close();
    await recorder.next('down');
    transport.broadcastPayload([Buffer.from('batch')], 0);
    transport.writeRegister('all', 7, Buffer.alloc(48, 1));
    t.ok(transport.sendProposal('all', Buffer.from('pre-prepare')));
    // More than the ring holds: the frames after them must wait in the queue, too.
    const sizes = [...Array<number>(30).fill(50_000), 5];
    for (const [i, size] of sizes.entries())
      t.ok(transport.send(i < 25 ? 3 : 'all', i, Buffer.alloc(size)));
    transport.flush();
    for (const [id, firstFrame] of [
      [0, 25],
      [3, 0],
    ] as const) {
      const { recorder } = members[id]!;
      for (const kind of ['payload', 'register', 'proposal'] as const)
        t.equal((await recorder.next(kind))[0]!.peer, 1);
      const frames = await recorder.next('frame', sizes.length - firstFrame);
      t.strictSame(
        frames.map(({ frame }) => frame),
        [...sizes.keys()].slice(firstFrame),
      );
    }
    members[2] = await start(group, 2);
    t.match(await members[2].recorder.next('register'), [{ peer: 1, register: 7 }]);
  });

  t.test(`${name} transport: a register is reported when its value changes (X17)`, async (t) => {
    const { members } = await connect(t, 2);
    const [{ transport }, { recorder }] = members as [Member, Member];
    for (const fill of [1, 1, 2]) {
      transport.writeRegister(1, 7, Buffer.alloc(48, fill));
      transport.flush();
      await recorder.until(() => lastRegisterValue(recorder, 7)?.[0] === fill);
    }
    t.strictSame(
      (await recorder.next('register', 2)).map(({ peer, register, bytes }) => [
        peer,
        register,
        bytes[47],
      ]),
      [
        [0, 7, 1],
        [0, 7, 2],
      ],
    );
  });

  t.test(
    `${name} transport: frames of any length arrive complete, and small ones in order`,
    async (t) => {
      const { members } = await connect(t, 2);
      const [{ transport }, { recorder }] = members as [Member, Member];
      const sizes = [0, 1, 1_500_000, 300_000, frameBytesMax, 5];
      for (const [i, size] of sizes.entries())
        t.ok(transport.send(1, i, Buffer.alloc(size, i + 1)));
      transport.flush();
      const frames = await recorder.next('frame', sizes.length);
      for (const { frame, bytes } of frames)
        t.ok(bytes.equals(Buffer.alloc(sizes[frame]!, frame + 1)));
      const small = frames.filter(({ bytes }) => bytes.length < 100);
      t.strictSame(
        small.map(({ frame }) => frame),
        [0, 1, 5],
      );
    },
  );

  t.test(
    `${name} transport: a restarted peer receives all registers again, and nothing else (X10 X18)`,
    async (t) => {
      const { group, members } = await connect(t, 3);
      const [first, second, third] = members as [Member, Member, Member];
      first.transport.writeRegister(2, 0, Buffer.alloc(48, 1));
      first.transport.writeRegister(2, 0, Buffer.alloc(48, 2));
      first.transport.writeRegister(2, registerCount - 1, Buffer.alloc(48, 3));
      first.transport.sendProposal(2, Buffer.from('sent before'));
      first.transport.flush();
      await third.recorder.next('proposal');

      await third.transport.close();
      await first.recorder.next('down');
      await second.recorder.next('down');
      t.notOk(first.transport.isConnected(2));
      t.notOk(first.transport.sendProposal(2, Buffer.from('not connected')));
      t.notOk(first.transport.send(2, 1, Buffer.from('not connected')));
      first.transport.writeRegister(2, 5, Buffer.alloc(48, 4));

      const again = await start(group, 2);
      members.push(again);
      const seen = await again.recorder.next('register', 3);
      t.strictSame(seen.map(({ register, bytes }) => [register, bytes[0]]).sort(), [
        [0, 2],
        [5, 4],
        [registerCount - 1, 3],
      ]);
      await again.recorder.next('up', 2);
      t.notOk(again.recorder.arrivals.some(({ kind }) => kind === 'proposal' || kind === 'frame'));
    },
  );

  t.test(`${name} transport: banning a peer disconnects only that peer`, async (t) => {
    const { members } = await connect(t, 3);
    members[0]!.transport.ban(1, 'protocol violation');
    t.notOk(members[0]!.transport.isConnected(1));
    const downs = [
      await members[0]!.recorder.next('down'),
      await members[1]!.recorder.next('down'),
    ];
    t.strictSame(
      downs.flat().map(({ peer }) => peer),
      [1, 0],
    );
    members[0]!.transport.sendProposal(2, Buffer.from('still connected'));
    members[0]!.transport.flush();
    t.equal((await members[2]!.recorder.next('proposal'))[0]!.peer, 0);
  });
}

function lastRegisterValue(recorder: RecordingReceiver, register: number): Buffer | undefined {
  const changes = recorder.arrivals.filter(
    (arrival) => arrival.kind === 'register' && arrival.register === register,
  );
  return (changes.at(-1) as { bytes: Buffer } | undefined)?.bytes;
}

function sha256(bytes: Uint8Array): Buffer {
  return createHash('sha256').update(bytes).digest();
}
