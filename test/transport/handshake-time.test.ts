import t from 'tap';
import type { Identity } from '../../orderer/transport/handshake.ts';
import { PendingConnections } from '../../orderer/transport/pending-connections.ts';

type Parts = ConstructorParameters<typeof PendingConnections>;

function countHeartbeatsUntilClosed(orderers: number): number {
  let isClosed = false;
  const pending = new PendingConnections(
    {
      disconnect: () => {
        isClosed = true;
      },
    } as unknown as Parts[0],
    { keys: Array.from({ length: orderers }) } as unknown as Identity,
    {} as Parts[2],
    { onRejected: () => {} } as unknown as Parts[3],
  );
  pending.onAccepted(1);
  let heartbeats = 0;
  for (; !isClosed && heartbeats < 1000; heartbeats++) pending.heartbeat();
  return heartbeats;
}

t.test('handshake: its time limit grows with the number of orderers', async (t) => {
  t.strictSame([4, 8, 64].map(countHeartbeatsUntilClosed), [9, 9, 65]);
});
