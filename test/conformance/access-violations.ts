/**
 * Tests that an authenticated peer which violates its access rights changes no memory, and is the
 * only one that is disconnected. Each provider brings its own implementation of the violations,
 * since the product's code does not permit them.
 */

import t, { type Test } from 'tap';
import type { RegionToken } from '../../rdma-binding/interface.ts';
import { type ConnectionEnd, waitForDelivery } from '../support/recording-device.ts';

/** Violations that are possible with every provider that uses a network. */
type AccessViolation =
  | 'a wrong key'
  | "another peer's key"
  | 'a write past the end'
  | 'a write across the end'
  | 'an offset that overflows'
  | 'a write where it may read'
  | 'marks where it may read'
  | 'too many marks'
  | 'a read where it may write'
  | 'a read past the end'
  | 'a read that overflows'
  | 'an empty region'
  | 'a region above the size limit'
  | 'a fifth region'
  | 'a frame of unknown kind'
  | 'a message too long'
  | 'an empty message'
  | 'a write after the fence'
  | 'marks after the fence, without a key';

/** A connection of the violating peer, as the owner of the memory sees it. */
export type ViolatingPeer = {
  readonly peer: number;
  /** Regions that were opened to the peer. */
  readonly writable: RegionToken;
  readonly readable: RegionToken;
};

export type ViolationScene<O extends ViolatingPeer> = {
  readonly honest: { readonly owner: ConnectionEnd; readonly initiator: ConnectionEnd };
  /** Connections whose memory must not change. */
  readonly victims: readonly Pick<ConnectionEnd, 'peer' | 'ours'>[];
  /** Connects the next violating peer. */
  hostile(): Promise<O>;
};

type Violate<O> = (offender: O, honest: ConnectionEnd, what: string) => unknown;

export function accessViolationSuite<O extends ViolatingPeer>(
  provider: string,
  begin: (t: Test) => Promise<ViolationScene<O>>,
  violations: Readonly<Record<AccessViolation, Violate<O>> & Record<string, Violate<O>>>,
): void {
  t.test(
    `${provider} device: an access violation only ends the connection (X1 X2 X15 X16)`,
    async (t) => {
      const { honest, victims, hostile } = await begin(t);
      const { owner, initiator } = honest;
      const { device, disconnects } = owner.recorder;
      const inspect = (peer: number, token: RegionToken): Buffer =>
        Buffer.from(device.inspect(peer, token));
      const canary = Buffer.alloc(inspect(owner.peer, owner.ours).length, 'canary');
      initiator.recorder.device.write(initiator.peer, initiator.theirs, 0, canary);
      await waitForDelivery(initiator, owner);
      const before = victims.map(({ peer, ours }) => inspect(peer, ours));
      t.ok(before.some((region) => region.equals(canary)));
      for (const [description, violate] of Object.entries(violations)) {
        const violator = await hostile();
        let disconnects = 0;
        owner.recorder.beforeDisconnect = () => {
          disconnects += 1;
          for (const token of [violator.writable, violator.readable]) {
            const region = inspect(violator.peer, token);
            t.ok(Buffer.alloc(region.length).equals(region), description);
          }
          t.equal(device.readMark(violator.peer, violator.writable, 0), 0, description);
        };
        await violate(violator, owner, description);
        // A NIC ends the connection in the same way for a fault of its own.
        const reason = provider === 'verbs' ? /^(packetRule|hangUp)$/ : /^packetRule$/;
        t.match(await owner.recorder.waitForDisconnect(violator.peer), reason, description);
        t.equal(disconnects, 1);
        for (const [i, { peer, ours }] of victims.entries())
          t.ok(before[i]!.equals(inspect(peer, ours)), description);
      }
      t.equal(disconnects.length, Object.keys(violations).length);
      initiator.recorder.device.write(initiator.peer, initiator.theirs, 0, Buffer.from('unharmed'));
      await waitForDelivery(initiator, owner);
      t.equal(inspect(owner.peer, owner.ours).toString('latin1', 0, 8), 'unharmed');
    },
  );
}
