/** Runs Node in a new process, as a shell would. */
import { execFile } from 'node:child_process';

/** Resolves to the output. Rejects with the error output unless the exit code is 0. */
export function runNode(args: readonly string[], input = '', env = process.env): Promise<string> {
  return new Promise((resolve, reject) => {
    // With further CAs, Node itself takes three times as long to start, which would flatter the commands.
    const variables = { ...env, NODE_EXTRA_CA_CERTS: undefined };
    const options = { env: variables, maxBuffer: Number.POSITIVE_INFINITY };
    const child = execFile(process.execPath, args, options, (error, output) =>
      error === null ? resolve(output) : reject(error),
    );
    // The exit code tells why a process has not read its input.
    child.stdin!.on('error', () => {}).end(input);
  });
}
