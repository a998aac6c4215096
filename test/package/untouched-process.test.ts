import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import t from 'tap';
import { startGuardedApi } from '../api/guarded-api.ts';
import { startGateway } from '../coordination/service.ts';
import { root } from '../support/sources.ts';
import { TestAuthority } from '../support/test-certificates.ts';

t.test("library: changes nothing in its user's process, and leaves nothing open", async (t) => {
  const authority = new TestAuthority();
  const tls = { ...authority.issue('orderer'), clientCa: undefined };
  const { url } = await startGuardedApi(t, {}, { getTls: () => tls });
  const sasl = { passwordOf: (user: string) => user, isRequired: true };
  const { address } = await startGateway(t, undefined, { sasl });
  const program = join(root, 'test/package/untouched-process.mjs');
  const args = [program, url, authority.certificate, address];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, args, { env: {} });
  t.strictSame(JSON.parse(stdout), {
    changes: [],
    refusal: 'sasl-required',
  });
  t.equal(stderr, '');
});
