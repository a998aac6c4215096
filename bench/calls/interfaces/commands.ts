/** The calls through the commands of a build. Each is a new process. */
import { type Calls, type CommandPlace, tailBlocks } from './calls.ts';
import { check, checkProof, dataOf, type Event } from './events.ts';
import { runNode } from './run-node.ts';

export function openCommands({ commandLine, environment }: CommandPlace): Calls {
  const run = (args: readonly string[], input?: string) =>
    runNode([commandLine, ...args], input, environment);

  async function submit(events: readonly Event[], ...options: string[]): Promise<void> {
    const args = ['submit', '--idempotency-key', events[0]!.key, ...options];
    const output = await run(args, events.map(dataOf).join('\n'));
    check(output.match(/ block \d+, index \d+/g)?.length === events.length, output);
  }

  async function expect(args: readonly string[], pattern: RegExp): Promise<void> {
    const output = await run(args);
    check(pattern.test(output), output);
  }

  return {
    write: (event) => submit([event]),
    writeList: (events) => submit(events, '--lines').then(() => []),
    prove: async (event) => checkProof(await run(['get', 'proof', event.id]), event),
    follow: () => expect(['verify', 'chain'], /^\d+ blocks valid/),
    status: () => expect(['status'], /\bprimary\b/),
    tail: () => expect(['tail', '--number', `${tailBlocks}`], /\d+ transactions?\b/),
  };
}
