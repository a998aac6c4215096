/** Starts the sandboxes of `sandbox.sh`, and runs scripts and the blocks of the manual in them. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Test } from 'tap';
import { commandLine } from '../networks/command-line.ts';
import { readShellBlocks, type ShellBlock } from '../networks/manual-pages.ts';
import { skipReason as networksSkipReason } from '../support/network-namespaces.ts';
import { type CommandResult, run, toolEnvironment } from '../support/programs.ts';
import { root } from '../support/sources.ts';

const program = join(root, 'test/built/sandbox.sh');
/** No variable of the user may lead a client to another engine. */
const PATH = `/run/bin:${dirname(process.execPath)}:${toolEnvironment.PATH}`;
/** Many loops of the manual wait without end if a step has failed. */
const scriptSecondsMax = 900;

/** What the machine refuses; false if it allows sandboxes. */
export function skipReason(): string | false {
  if (process.getuid?.() !== 0) return 'the engines need root';
  const addressTranslation =
    'unshare --net iptables --table nat --append POSTROUTING -j MASQUERADE';
  const script = `${addressTranslation} && "$0" true`;
  const { status, stderr } = spawnSync('sh', ['-c', script, program], { env: { PATH } });
  return status === 0 ? networksSkipReason() : `the engines cannot run here: ${stderr}`.trim();
}

export type Sandbox = {
  /** Prefix for a command to run it in the sandbox. */
  readonly commandPrefix: readonly string[];
};

/** Runs `server` until the test ends. The checkout is at its usual path, and changes of it stay in the sandbox. */
export async function startSandbox(t: Test, server: string): Promise<Sandbox> {
  // The runner kills the process group of a test. The script must outlive that, to remove its cgroups.
  const child = spawn(program, [server], { env: { PATH }, detached: true });
  const failure = Promise.all([text(child.stderr), once(child, 'exit')]);
  t.teardown(() => child.stdin.end() && failure);
  const [pid] = await Promise.race([once(child.stdout, 'data'), failure]);
  if (child.exitCode !== null) throw new Error(`the sandbox has not started: ${pid}`);
  const enter = ['nsenter', `--target=${Number(`${pid}`)}`, '--all'];
  const sandbox = { commandPrefix: ['env', '-i', `PATH=${PATH}`, 'TMPDIR=/run/tmp', ...enter] };
  await new Shell(sandbox, 'root').run(`mkdir /run/bin
    echo 'exec node ${commandLine} "$@"' > /run/bin/verbatim; chmod +x /run/bin/verbatim`);
  return sandbox;
}

const blocks = [
  ...['docs/containers.md', 'docs/kubernetes.md'].flatMap(readShellBlocks),
  ...readShellBlocks('docs/coordination-deployment.md').filter(
    ({ heading }) => heading !== 'systemd',
  ),
];
const pastedBlocks = new Set<ShellBlock>();

/** The blocks for the engines that no shell has run. */
export const findUnusedBlocks = (): ShellBlock[] => blocks.filter((one) => !pastedBlocks.has(one));

/** `page`: its name in `docs/`, without `.md`. */
export function takeBlock(page: string, heading: string, position = 1): string {
  const block = blocks.find(
    (one) => one.page === `docs/${page}.md` && one.heading === heading && one.position === position,
  );
  if (block === undefined) throw new Error(`${page} has no block ${position} under "${heading}"`);
  pastedBlocks.add(block);
  return block.script;
}

/** The shell of one user in a sandbox. It begins in the user's home. Each script ends at its first failure. */
export class Shell {
  readonly #sandbox: Sandbox;
  readonly #home: string;
  readonly #diagnosis: string;

  /** `diagnosis`: a script whose output may explain a failure. */
  constructor(sandbox: Sandbox, user: string, diagnosis = '') {
    this.#sandbox = sandbox;
    this.#home = `/var/lib/home/${user}`;
    this.#diagnosis = diagnosis;
  }

  attempt(script: string, input = ''): Promise<CommandResult> {
    // Outside of the sandbox's cgroup, clients get so little CPU time that their requests time out.
    // Jobs in the background would keep pipes open, so the output goes to files.
    const wrapper = `for group in /sys/fs/cgroup/{cpu*,init}/; do [ ! -d $group ] || echo $$ > $group/cgroup.procs; done
      export HOME=${this.#home}; mkdir -p ~; cd; touch .session; . ./.session; output=$(mktemp)
      timeout --foreground ${scriptSecondsMax} bash --norc -ec "$0" > $output 2> $output.errors; code=$?
      cat $output; cat $output.errors >&2; exit $code`;
    return run([...this.#sandbox.commandPrefix, 'bash', '--norc', '-c', wrapper, script], input);
  }

  /** Returns the output. Throws if the script fails: the later steps would only fail, too. */
  async run(script: string, input = ''): Promise<string> {
    const { code, stdout, stderr } = await this.attempt(script, input);
    if (code === 0) return stdout;
    const diagnosis = await this.attempt(`exec 2>&1; set +e; ${this.#diagnosis}`);
    const output = `${stdout.slice(-3000)}${stderr.slice(-3000)}`;
    throw new Error(`exit code ${code}:\n${script}\n${output}\n${diagnosis.stdout}`);
  }

  /** Like `run`, but later scripts have its folder and its exported variables. */
  paste(script: string): Promise<string> {
    return this.run(`${script}
      { export -p; echo "cd '$PWD'"; } > ~/.session.new; mv ~/.session.new ~/.session`);
  }
}
