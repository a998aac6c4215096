/** What the sidecar tells an application about the errors of its client. */
import t from 'tap';
import { problems } from '../../api/http/errors.ts';
import { Failure } from '../../base/failure.ts';
import { problemOf } from '../../cli/sidecar/handler.ts';
import { createProblemError, timeoutError } from '../../client/transport/request.ts';

t.test('sidecar: passes on only the rejections that judge the request', async (t) => {
  const passed = Object.entries(problems)
    .map(([code, { status }]) => problemOf(createProblemError(status, code, '')).code)
    .filter((code) => problems[code].status !== 503);
  t.strictSame(
    new Set(passed.map((code) => problems[code].status)),
    new Set([400, 404, 409, 410, 413, 422]),
  );
  for (const code of ['no-credentials', 'not-a-writer', 'rate-limited', 'no-such-channel'] as const)
    t.equal(problemOf(createProblemError(problems[code].status, code, '')).code, 'sidecar-refused');
});

t.test('sidecar: a failed connection or an unusable file is a 503, and a bug is not', async (t) => {
  const errors = [
    timeoutError('late'),
    new TypeError('fetch failed', { cause: new Error('refused') }),
    new Failure('configuration', 'The pass has expired.'),
  ];
  t.strictSame(
    errors.map((error) => problemOf(error).code),
    ['unconfirmed', 'unconfirmed', 'sidecar-refused'],
  );
  t.throws(() => problemOf(new TypeError('a bug')), { message: 'a bug' });
});
