/**
 * Machines for the steps of the manual: hosts of `network-namespaces.ts` with their own processes,
 * users, `/etc`, `/opt`, `/var/lib` and `/root`. The programs are those of this machine, except for
 * `systemctl.sh`. They know 10.0.0.1 as `h1` and `a.example`, and so on up to 10.0.0.6. Needs root.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Test } from 'tap';
import { type Host, skipReason as namespacesSkipReason } from '../support/network-namespaces.ts';
import type { CommandResult } from '../support/programs.ts';
import { root } from '../support/sources.ts';

export type Machine = {
  readonly address: string;
  /** The home of root, as this process sees it. */
  readonly home: string;
  /**
   * Runs the script in root's shell, which keeps its exported variables. As with pasted lines, it
   * continues after a failure. `failedLines`: the numbers of the lines that failed, from 1.
   */
  run(script: string): Promise<CommandResult & { readonly failedLines: readonly number[] }>;
  /** Ends all its processes at once, and takes it off the network. */
  lose(): Promise<void>;
};

/** The checkouts by their names in `/opt`. */
export type Checkouts = Readonly<Record<string, string>>;

const environment = { PATH: '/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', HOME: '/root' };

/** Why the machines are not available; false if they are. */
export function skipReason(): string | false {
  if (process.getuid?.() !== 0) return 'machines with their own users need root';
  const script = 'command -v useradd && command -v setpriv && mount -t tmpfs none /opt';
  const args = ['--mount', '--pid', '--fork', '--mount-proc', 'bash', '-c', script];
  const { status } = spawnSync('unshare', args, { env: environment });
  return status === 0 ? namespacesSkipReason() : 'no mount namespaces, useradd or setpriv';
}

/** The first process of a machine. Its arguments: Node.js, `systemctl.sh`, then name and path of each checkout. */
const boot = `
set -e
umask 022
mkdir -p etc/{default,logrotate.d,systemd/system} opt run root usr/local/bin var/{lib,log}
for name in alternatives ld.so.cache login.defs; do [ ! -e /etc/$name ] || cp -a /etc/$name etc/; done
echo root:x:0:0::/root:/bin/bash > etc/passwd
echo root:x:0: > etc/group
echo 127.0.0.1 localhost > etc/hosts
i=0; for name in a b c d e f; do echo 10.0.0.$((++i)) h$i $name.example; done >> etc/hosts
touch usr/local/bin/node root/.variables
mount --bind "$1" usr/local/bin/node
install "$2" usr/local/bin/systemctl
shift 2
while [ $# -gt 0 ]; do
  mkdir opt/$1
  mount --bind -o ro "$2" opt/$1
  [ ! -e opt/$1/.verbatim ] || mount -t tmpfs none opt/$1/.verbatim
  shift 2
done
for path in etc opt run usr/local/bin var/lib var/log root; do mount --no-canonicalize --rbind $path /$path; done
echo
# As the first process, it collects the processes that have exited.
sleep infinity & while wait; do :; done`;

/** `parent`: a temporary folder for its files, which must exist until the machine has ended. */
export async function bootMachine(
  t: Test,
  host: Host,
  parent: string,
  checkouts: Checkouts,
): Promise<Machine> {
  const folder = mkdtempSync(join(parent, `${host.address}-`));
  const [nsenter, network] = host.commandPrefix as [string, string];
  const unshare = 'unshare --mount --pid --fork --kill-child --mount-proc bash -c'.split(' ');
  const files = [realpathSync(process.execPath), join(root, 'test/support/systemctl.sh')];
  const args = [network, ...unshare, boot, 'boot', ...files, ...Object.entries(checkouts).flat()];
  const holder = spawn(nsenter, args, {
    cwd: folder,
    env: environment,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  // The output closes when the last process of the machine has ended.
  const closed = once(holder, 'close');
  const end = async (): Promise<void> => {
    holder.kill('SIGKILL');
    await closed;
  };
  t.teardown(end);
  const hasBooted = await Promise.race([once(holder.stdout, 'data'), closed.then(() => false)]);
  if (!hasBooted) throw new Error(`the machine ${host.address} did not boot`);
  host.setLink('up');
  const namespaces = [
    network,
    `--mount=/proc/${holder.pid}/ns/mnt`,
    `--pid=/proc/${holder.pid}/ns/pid_for_children`,
  ];
  return {
    address: host.address,
    home: join(folder, 'root'),
    async run(script) {
      // On one line, so that the lines of the script keep their numbers.
      const traps = `trap 'echo "failed line $LINENO" >&2' ERR; trap 'export -p > ~/.variables.$$; mv ~/.variables{.$$,}' EXIT`;
      const shell = ['bash', '-c', `umask 022; . ~/.variables; cd; ${traps}; ${script}`];
      const child = spawn(nsenter, [...namespaces, ...shell], { env: environment });
      child.stdin.end();
      const code = new Promise<number | null>((resolve) => child.on('close', resolve));
      const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr)]);
      const failures = [...stderr.matchAll(/^failed line (\d+)$/gm)];
      const failedLines = [...new Set(failures.map(([, line]) => Number(line)))];
      return { code: await code, stdout, stderr, failedLines };
    },
    async lose() {
      host.setLink('down');
      await end();
    },
  };
}
