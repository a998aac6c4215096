import t from 'tap';
import { Call } from '../../../../fabric/grpc/http2/call.ts';

t.test('call: messages before a refused or incomplete one count as held', async (t) => {
  const ignore = (): void => {};
  for (const last of [Buffer.of(2, 0, 0, 0, 0), Buffer.of(0, 0, 0, 0, 9, 1)]) {
    let heldBytes = 0;
    const port = { schedule: ignore, hold: (_call: Call, bytes: number) => (heldBytes = bytes) };
    const method = { onStart: () => ignore, onReceived: ignore, serve: () => ({}) };
    const parameters = [1, port, method, {}, { receiveBytesMax: 100 }, 0];
    const call = new Call(...(parameters as ConstructorParameters<typeof Call>));
    call.pause();
    const frame = Buffer.concat([Buffer.alloc(5 * 1_000), last]);
    call.receive(frame, frame.length, true);
    t.ok(call.trailers, 'the call has ended');
    t.ok(heldBytes > frame.length, `${heldBytes} bytes for a thousand empty messages`);
  }
});
