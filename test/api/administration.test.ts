/** The routes for the administrator's commands. */
import t from 'tap';
import { bearer, startGuardedApi } from './guarded-api.ts';

const postRestart = (url: string, token: string | undefined, body = 'block', path = '') =>
  fetch(`${url}/v1/restart${path}`, {
    method: 'POST',
    headers: { 'content-type': 'application/octet-stream', ...bearer(token) },
    body,
  });

t.test('administration: the routes need the role operator', async (t) => {
  const { url } = await startGuardedApi(t);
  const statuses = { reader: 403, writer: 403, operator: 200, '': 401 };
  for (const [name, status] of Object.entries(statuses)) {
    const token = name || undefined;
    t.equal((await fetch(`${url}/v1/installation`, { headers: bearer(token) })).status, status);
    t.equal((await postRestart(url, token)).status, status);
    t.equal((await fetch(`${url}/v1/restart/blocks`, { headers: bearer(token) })).status, status);
    t.equal((await postRestart(url, token, '\x01x', '/blocks')).status, status);
    const step = await postRestart(url, token, 'x', '/steps');
    if (status === 200) t.match(await step.json(), { code: 'config-invalid' });
    else t.equal(step.status, status);
  }
});

t.test('administration: an orderer signs only a challenge of 32 bytes', async (t) => {
  const { url } = await startGuardedApi(t);
  for (const challenge of ['', 'ab', 'ab'.repeat(33), 'xy'.repeat(32)]) {
    const path = `/v1/installation?challenge=${challenge}`;
    t.equal((await fetch(`${url}${path}`, { headers: bearer('operator') })).status, 400);
  }
});

t.test('administration: a restart is served while the pool is full', async (t) => {
  const { url, port } = await startGuardedApi(t);
  port.main.isPoolFull = true;
  t.equal((await postRestart(url, 'operator')).status, 200);
  t.match(await (await postRestart(url, 'operator', 'x')).json(), { code: 'config-invalid' });
});

t.test('administration: voted blocks must be a list, and approvals hex', async (t) => {
  const { url } = await startGuardedApi(t);
  const codeOf = async (body: string, path: string) =>
    ((await (await postRestart(url, 'operator', body, path)).json()) as { code: string }).code;
  t.equal(await codeOf('\x05x', '/blocks'), 'config-invalid');
  t.equal((await postRestart(url, 'operator', '\x01x', '/blocks?approvals=xy')).status, 400);
});
