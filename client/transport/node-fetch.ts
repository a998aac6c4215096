/** `fetch` with connections of its own, in Node. */
import type { Agent } from 'undici';
import type { Fetch } from './request.ts';

/**
 * The first copy of undici in a process installs its dispatcher for all others, and Node's `fetch` can
 * fail with that of another version. Node loads its own copy when one of the classes of `fetch` is read.
 */
function importUndici() {
  void [globalThis.Headers, globalThis.FormData, globalThis.Response];
  return import('undici');
}

export function createAgentFetch(
  redirect: 'follow' | 'manual',
  connect: NonNullable<Agent.Options['connect']>,
): Fetch {
  // Loaded only here: it takes a tenth of a second.
  let loading: Promise<Fetch> | undefined;
  const load = async (): Promise<Fetch> => {
    const undici = await importUndici();
    const dispatcher = new undici.Agent({ connect });
    return (url, init) =>
      undici.fetch(url, { ...init, dispatcher, redirect }) as unknown as Promise<Response>;
  };
  return async (url, init) => {
    loading ??= load();
    return (await loading)(url, init);
  };
}
