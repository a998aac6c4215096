/**
 * The program that loads the library of an HSM, and signs for its orderer (`token-process.ts`). The first message has
 * the settings, so that the PIN is in no command line.
 */
import { packageFolder } from '../../base/version.ts';
import { PinError, Sessions, type TokenSettings } from './sessions.ts';

export type SignRequest = {
  readonly id: number;
  readonly key: string;
  readonly message: Uint8Array;
};

/** `isFinal`: no further attempt may be made with these settings. */
export type Failure = { readonly why: string; readonly isFinal?: boolean };

export type SignAnswer = { readonly id: number; readonly result: Uint8Array | Failure };

let sessions: Promise<Sessions> | undefined;

async function openSessions(settings: TokenSettings): Promise<Sessions> {
  const binding = await import('pkcs11js').catch(() => {
    const remedy = `run \`node deploy/setup.mjs pkcs11\` in ${packageFolder}`;
    throw new Error(`the package pkcs11js is missing or not compiled: ${remedy}`);
  });
  return new Sessions(binding.default, settings);
}

async function sign({ key, message }: SignRequest): Promise<SignAnswer['result']> {
  try {
    return await (await sessions!).sign(key, message);
  } catch (error) {
    return { why: (error as Error).message, isFinal: error instanceof PinError };
  }
}

process.on('message', async (request: TokenSettings | SignRequest) => {
  if ('id' in request) {
    const answer: SignAnswer = { id: request.id, result: await sign(request) };
    process.send!(answer, () => {}); // It fails if the orderer has ended.
  } else {
    sessions = openSessions(request);
    sessions.catch(() => {}); // Each request gets the error.
  }
});

// A signal to the whole group must not end this process while the orderer signs its last blocks. SIGUSR1 would open
// the inspector.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGUSR1']) process.on(signal, () => {});

process.on('disconnect', () => {
  // `process.exit` would wait for a thread that hangs in the library.
  const end = () => process.kill(process.pid, 'SIGKILL');
  setTimeout(end, 1_000);
  Promise.resolve(sessions)
    .then((opened) => opened?.close())
    .then(end, end);
});
