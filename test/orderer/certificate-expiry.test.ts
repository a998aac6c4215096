import t from 'tap';
import { findExpiring, watchExpiry } from '../../orderer/host/certificate-expiry.ts';
import { TestAuthority } from '../fabric/support/certificates.ts';

const day = 86_400_000;

t.test('certificate expiry: warnings begin a week before', async (t) => {
  const notAfterMs = Date.parse('2030-05-06T07:08:09Z');
  const { certificate: pem } = new TestAuthority('ca').issue({ name: 'orderer', notAfterMs });
  const warningsAt = (nowMs: number) => findExpiring([{ name: 'certificate', pem }], nowMs);
  t.strictSame(warningsAt(notAfterMs - 7 * day - 1), []);
  const date = 'May  6 07:08:09 2030 GMT';
  t.strictSame(warningsAt(notAfterMs - 7 * day), [`certificate expires on ${date}`]);
  t.strictSame(warningsAt(notAfterMs), [`certificate expired on ${date}`]);
});

t.test('certificate expiry: is checked at once', async (t) => {
  const { certificate: pem } = new TestAuthority('ca').issue({ name: 'a', notAfterMs: Date.now() });
  const messages: string[] = [];
  watchExpiry(
    () => [{ name: 'TLS certificate', pem }],
    ({ message }) => messages.push(message),
  )();
  t.match(messages, [/^TLS certificate expired on /]);
});
