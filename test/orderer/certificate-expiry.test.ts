import t from 'tap';
import { watchExpiry } from '../../orderer/host/certificate-expiry.ts';

const day = 86_400_000;

t.test('certificate expiry: is checked at once, and warnings begin a week before', async (t) => {
  const expiresAtMs = Date.parse('2030-05-06T07:08:09Z');
  let nowMs = 0;
  t.capture(Date, 'now', () => nowMs);
  const warningsAt = (timeMs: number): string[] => {
    nowMs = timeMs;
    const messages: string[] = [];
    watchExpiry(
      () => [{ name: 'certificate', expiresAtMs }],
      ({ message }) => messages.push(message),
    )();
    return messages;
  };
  t.strictSame(warningsAt(expiresAtMs - 7 * day - 1), []);
  const date = 'Mon, 06 May 2030 07:08:09 GMT';
  t.strictSame(warningsAt(expiresAtMs - 7 * day), [`certificate expires on ${date}`]);
  t.strictSame(warningsAt(expiresAtMs), [`certificate expired on ${date}`]);
});
