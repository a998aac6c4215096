/** `verbatim host`: the end of the commands with `--ssh` on the other machine. */
import { isatty } from 'node:tty';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { withLock } from '../machine/processes.ts';
import { unitHome } from '../machine/unit.ts';
import { serve } from '../ssh/host.ts';
import { formatAnswer, type Message } from '../ssh/requests.ts';
import { fileFailure } from '../terminal/file-errors.ts';
import { defineCommand } from '../terminal/output.ts';

/** Block 0 and the list of clients are its largest parts. */
const requestBytesMax = 64 << 20;

async function readMessage(): Promise<Message> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of isatty(0) ? [] : process.stdin) {
    bytes += chunk.length;
    if (bytes > requestBytesMax)
      throw new Failure('failed', `The request has more than ${requestBytesMax} bytes.`);
    chunks.push(chunk);
  }
  const message = attempt(() => JSON.parse(Buffer.concat(chunks).toString()));
  if ([message?.kind, message?.version, message?.chain].every((field) => typeof field === 'string'))
    return message;
  throw new Failure('failed', 'Standard input has no request. Commands with --ssh run this one.');
}

const host = defineCommand(
  'host',
  "serve a command with --ssh on an orderer's machine; that command runs it",
  'verbatim host < request.json',
).action(async () => {
  const message = await readMessage();
  // The request of an interrupted command may still be running.
  const answer = await withLock(`host ${unitHome}`, () => serve(message)).catch((error) => ({
    error: (fileFailure(error) as Error).message,
  }));
  console.log(formatAnswer(answer ?? {}));
});

export const commands = [host];
