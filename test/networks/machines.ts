/**
 * Machines for the steps of the manual: hosts of `network-namespaces.ts` that boot a real systemd, with journald. Each
 * has a disk of its own, which is a folder, and sees of this machine only `/usr` and the checkouts, both read-only. They
 * know 10.0.0.1 as `h1` and `a.example`, and so on up to 10.0.0.6. `machine.sh` builds them. Needs root.
 */
import { spawn, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import {
  appendFileSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Test } from 'tap';
import { type Host, skipReason as namespacesSkipReason } from '../support/network-namespaces.ts';
import { type CommandResult, skipReason as programsSkipReason } from '../support/programs.ts';
import { root } from '../support/sources.ts';

export type Machine = {
  readonly address: string;
  /** The machine's `/`, as this process sees it. */
  readonly disk: string;
  /** The home of root, as this process sees it. */
  readonly home: string;
  /**
   * Runs the script in root's shell, which keeps its exported variables. As with pasted lines, it
   * continues after a failure. `failedLines`: the numbers of the lines that failed, from 1.
   */
  run(script: string): Promise<CommandResult & { readonly failedLines: readonly number[] }>;
  /** Ends all its processes at once, and boots from the same disk, with a new boot ID. */
  reboot(): Promise<void>;
  /** Ends all its processes at once, and takes it off the network. */
  lose(): Promise<void>;
};

/** The checkouts by their names in `/opt`. */
export type Checkouts = Readonly<Record<string, string>>;

const environment = { PATH: '/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', HOME: '/root' };

/** The folder of this process in the cgroups of version 2. A system with version 1 has these too, without controllers. */
function findOwnCgroup(): string | undefined {
  const mountPoint = /^\S+ (\S+) cgroup2 rw/m.exec(readFileSync('/proc/mounts', 'utf8'))?.[1];
  const path = /^0::(.*)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1];
  return mountPoint && path && join(mountPoint, path);
}

/** Why the machines are not available, or lack one of these programs; false if they are. */
export function skipReason(...programs: readonly string[]): string | false {
  if (process.getuid?.() !== 0) return 'machines with their own users need root';
  const reason =
    programsSkipReason('systemctl', 'useradd', 'setpriv', ...programs) || namespacesSkipReason();
  if (reason) return reason;
  const cgroup = findOwnCgroup();
  if (!cgroup || !existsSync(cgroup)) return 'systemd needs writable cgroups of version 2';
  const script = `mount -t tmpfs none /opt; cd /opt; mknod null c 1 3; : > null; mkdir old
    for type in proc sysfs cgroup2; do mount -t $type -o ro --mkdir none $type; done; pivot_root . old`;
  const args = [...'--mount --pid --net --uts --ipc --cgroup --fork sh -ec'.split(' '), script];
  const { status, stderr } = spawnSync('unshare', args, { env: environment });
  return status !== 0 && `this system refuses what a machine needs: ${stderr}`.trim();
}

/** Why the machines cannot serve ssh; false if they can. */
export const sshSkipReason = (...programs: readonly string[]) =>
  skipReason('ssh', 'sshd', 'sudo', ...programs);

async function runScript(pid: string, script: string): ReturnType<Machine['run']> {
  // On one line, so that the lines of the script keep their numbers.
  const traps = `trap 'echo "failed line $LINENO" >&2' ERR; trap 'export -p > ~/.variables.$$; mv ~/.variables{.$$,}' EXIT`;
  const shell = ['bash', '-c', `umask 022; . ~/.variables; cd; ${traps}; ${script}`];
  const child = spawn('nsenter', ['--target', pid, '--all', ...shell], { env: environment });
  child.stdin.end();
  const code = new Promise<number | null>((resolve) => child.on('close', resolve));
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr)]);
  const failures = [...stderr.matchAll(/^failed line (\d+)$/gm)];
  const failedLines = [...new Set(failures.map(([, line]) => Number(line)))];
  return { code: await code, stdout, stderr, failedLines };
}

/** Returns the output of a script in which every line must succeed. */
export async function outputOn(machine: Pick<Machine, 'run'>, script: string): Promise<string> {
  const { code, failedLines, stdout, stderr } = await machine.run(script);
  if (code === 0 && failedLines.length === 0) return stdout;
  throw new Error(`${script}\n${stdout}${stderr}`);
}

/** Resolves when systemd has started the enabled units. */
async function powerOn(t: Test, host: Host, disk: string, checkouts: Checkouts) {
  const number = host.address.split('.').at(-1);
  const args = [
    join(root, 'test/networks/machine.sh'),
    join(findOwnCgroup()!, `verbatim-machine-${randomUUID()}`),
    host.commandPrefix[1]!.replace('--net=', ''),
    `h${number}`,
    realpathSync(process.execPath),
    ...Object.entries(checkouts).flat(),
  ];
  // The runner kills the process group of an interrupted test. The script must outlive that, to remove the cgroups.
  const keeper = spawn('bash', args, { cwd: disk, env: environment, detached: true });
  const [errors, closed] = [text(keeper.stderr), once(keeper, 'close')];
  let isOn = true;
  void closed.then(() => (isOn = false));
  const powerOff = async (): Promise<void> => {
    keeper.stdin.destroy();
    await closed;
  };
  t.teardown(powerOff);
  const [output] = await Promise.race([once(keeper.stdout, 'data'), closed.then(() => [])]);
  if (output === undefined) throw new Error(`${host.address} did not boot: ${await errors}`);
  const run = async (script: string) => {
    // Another process may have the ID by now, and the script would run outside of any machine.
    if (!isOn) throw new Error(`${host.address} is off, and cannot run: ${script}`);
    return runScript(`${output}`.trim(), script);
  };
  await outputOn(
    { run },
    `until [ -S /run/systemd/private ]; do sleep 0.02; done
    systemctl is-system-running --wait || { journalctl; exit 1; }`,
  );
  return { run, powerOff };
}

/** `parent`: a temporary folder for its disk, which must exist until the machine has ended. */
export async function bootMachine(
  t: Test,
  host: Host,
  parent: string,
  checkouts: Checkouts,
): Promise<Machine> {
  const disk = mkdtempSync(join(parent, `${host.address}-`));
  host.setLink('up');
  let system = await powerOn(t, host, disk, checkouts);
  return {
    address: host.address,
    disk,
    home: join(disk, 'root'),
    run: (script) => system.run(script),
    async reboot() {
      await system.powerOff();
      system = await powerOn(t, host, disk, checkouts);
    },
    async lose() {
      host.setLink('down');
      await system.powerOff();
    },
  };
}

/** Waits until the unit's journal has this text so many times, since the last boot. Throws if the unit has failed for good. */
export async function untilLogged(machine: Machine, unit: string, words: string, times = 1) {
  await outputOn(
    machine,
    `until [ "$(journalctl --unit ${unit} | grep -cF '${words}' || :)" -ge ${times} ]; do
      if systemctl is-failed --quiet ${unit}; then journalctl --unit ${unit}; exit 1; fi
      sleep 0.1
    done`,
  );
}

/**
 * Starts sshd on `server`, with keys of its own. It admits root of `client`: as `root`, and as the user `admin`, who may
 * use sudo without a password.
 */
export async function serveSsh(server: Machine, client: Machine): Promise<void> {
  const makeKey = (file: string) =>
    `[ -e ${file} ] || ssh-keygen -q -t ed25519 -N '' -C '' -f ${file}; cat ${file}.pub`;
  const userKey = await outputOn(client, `mkdir -p .ssh; ${makeKey('.ssh/id_ed25519')}`);
  const files = {
    'ssh/authorized_keys': [userKey],
    'ssh/sshd_config': [
      'HostKey /etc/ssh/host_key',
      'AuthorizedKeysFile /etc/ssh/authorized_keys',
      'AuthenticationMethods publickey',
      // The default takes many times as long.
      'KexAlgorithms curve25519-sha256',
    ],
    sudoers: [`Defaults secure_path=${environment.PATH}`, 'admin ALL=(ALL) NOPASSWD: ALL'],
    'pam.d/sudo': ['auth', 'account', 'session'].map((type) => `${type} required pam_permit.so`),
  };
  for (const [name, lines] of Object.entries(files))
    writeFileSync(join(server.disk, 'etc', name), `${lines.join('\n')}\n`, { mode: 0o644 });
  const hostKey = await outputOn(
    server,
    `${makeKey('/etc/ssh/host_key')}
    useradd --system sshd
    useradd --create-home --password '*' admin
    systemctl enable --quiet --now sshd || { journalctl --unit sshd; exit 1; }`,
  );
  const names = `${server.address},h${server.address.split('.').at(-1)}`;
  appendFileSync(join(client.home, '.ssh/known_hosts'), `${names} ${hostKey}`);
}
