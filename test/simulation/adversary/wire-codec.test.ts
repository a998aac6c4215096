/** The unscripted adversary can lie only in messages whose fields it knows. */
import t from 'tap';
import { frameKinds } from '../../../orderer/encoding/frame-kinds.ts';
import type { Attack, WireMessage } from '../byzantine/interceptor.ts';
import { protocolOf } from '../fault-models.ts';
import { Scenario } from '../scenario.ts';
import { stageFrames } from './stage-frames.ts';
import { WireCodec, wireKindsOf } from './wire-codec.ts';

t.test('adversary: has a codec for each frame of the stages', async (t) => {
  const missing = Object.keys(frameKinds).filter((name) => !(name in stageFrames));
  t.strictSame(missing, [], 'add the missing ones to `stage-frames.ts`');
});

for (const [faultModel, n] of [
  ['byzantine', 4],
  ['hybrid', 3],
] as const) {
  t.test(
    `adversary: decodes each message in ${faultModel}, and encodes and signs it to the same bytes`,
    async (t) => {
      const protocol = protocolOf(faultModel);
      const seen = new Set<string | undefined>();
      const changed = new Set<string | undefined>();
      const observe: Attack = (setup) => {
        const codec = new WireCodec(setup, protocol, (position) =>
          position === setup.self ? setup.signer : undefined,
        );
        const check = (wire: WireMessage, isOwn: boolean): void => {
          const [kind, fields] = [codec.kindOf(wire), codec.decode(wire)];
          seen.add(kind);
          // It also forwards what others have signed, and may send a batch before it signs it.
          const encoded = [false, isOwn].map(
            (signsAgain) => kind && fields && codec.encode({ kind, fields }, signsAgain),
          );
          const isSame = encoded.map(
            (each) => each && Buffer.compare(each.bytes, wire.bytes) === 0,
          );
          if (!isSame[0]) changed.add(kind);
          if (isOwn && isSame[1]) seen.add(`own ${kind}`);
        };
        return {
          transformSent(_to, wire) {
            check(wire, true);
            return [wire];
          },
          shouldDeliver(_from, wire) {
            check(wire, false);
            return true;
          },
        };
      };
      const scenario = await Scenario.start({
        profile: { faultModel, n, writers: 'listed' },
        attacks: new Map([[1, observe]]),
      });
      // The first primary misses a view change and several checkpoints.
      for (let peer = 1; peer < n; peer++) scenario.cluster.disconnect(0, peer, 900);
      for (let i = 0; i < 50; i++) {
        scenario.submit(1 + (i % 2), 2);
        await scenario.advance(20);
      }
      await scenario.recover();
      const known = wireKindsOf(protocol);
      const kinds = [...seen].filter((kind) => !kind?.startsWith('own '));
      t.strictSame(
        kinds.filter((kind) => kind === undefined || !known.includes(kind)),
        [],
        'each kind can be drawn; `otherKinds` of the simulated protocol lists those that are no frames',
      );
      t.strictSame([...changed], []);
      const expected = ['own push', 'own checkpoint', 'own blockSignature', 'attest'];
      t.strictSame(
        expected.filter((kind) => !seen.has(kind)),
        [],
      );
    },
  );
}
