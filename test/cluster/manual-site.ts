/** The machines of an administrator and of the orderers, on which the blocks of the manual are run. */
import { copyFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Test } from 'tap';
import { bootMachine, type Checkouts, type Machine, serveSsh } from '../networks/machines.ts';
import { linesThatFail, readShellBlocks, type ShellBlock } from '../networks/manual-pages.ts';
import { type Host, makeHosts } from '../support/network-namespaces.ts';
import type { CommandResult } from '../support/programs.ts';
import { root } from '../support/sources.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { TestAuthority } from '../support/test-certificates.ts';

export class Site {
  readonly #t: Test;
  readonly #hosts: readonly Host[];
  readonly #folder: string;
  readonly #checkouts: Checkouts;
  readonly #blocks: readonly ShellBlock[];
  readonly #places: SiteOptions['places'];
  readonly #authority = new TestAuthority();
  readonly #machines = new Map<string, Machine>();
  readonly #used = new Set<ShellBlock>();
  /** The machine of each member of the channel. */
  readonly orderers = new Map<number, Machine>();

  private constructor(t: Test, hosts: Host[], folder: string, options: SiteOptions) {
    this.#t = t;
    this.#hosts = hosts;
    this.#folder = folder;
    this.#checkouts = options.checkouts;
    this.#places = options.places;
    this.#blocks = options.pages.flatMap(readShellBlocks);
  }

  /** Boots the machines of the administrator and of four orderers. */
  static async create(t: Test, options: SiteOptions): Promise<Site> {
    const site = new Site(t, await makeHosts(t, 6), await makeTempFolder(t), options);
    await site.boot(254);
    for (const id of [1, 2, 3, 4]) site.orderers.set(id, await site.boot(id));
    return site;
  }

  /** Boots a new machine at 10.0.0.`last`, with a certificate in the home of root. */
  async boot(last: number): Promise<Machine> {
    const host = this.#hosts.find(({ address }) => address === `10.0.0.${last}`)!;
    const machine = await bootMachine(this.#t, host, this.#folder, this.#checkouts);
    const { certificate, key } = this.#authority.issue('orderer', [host.address]);
    const files = { 'ca.crt': this.#authority.certificate, 'tls.crt': certificate, 'tls.key': key };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(machine.home, name), text);
    this.#machines.set(host.address, machine);
    return machine;
  }

  get administrator(): Machine {
    return this.#machines.get('10.0.0.254')!;
  }

  orderer(id: number): Machine {
    return this.orderers.get(id)!;
  }

  /** The blocks that were not run. */
  get unused(): string[] {
    return this.#blocks.filter((block) => !this.#used.has(block)).map(nameOf);
  }

  /** Runs a block on the machines that the page names, all at once. Returns the output of the first. */
  async paste(heading: string, position = 1): Promise<CommandResult> {
    const block = this.#find(heading, position);
    const runs = this.#targetsOf(block).map(([id, machine]) => this.#run(block, machine, id));
    return (await Promise.all(runs))[0]!;
  }

  /** Runs a block on one machine, where the text refers to it or orders the machines. `id`: of its orderer. */
  pasteOn(machine: Machine, id: number, heading: string, position = 1): Promise<CommandResult> {
    return this.#run(this.#find(heading, position), machine, id);
  }

  /** The text of a block, for a run in which it must fail. */
  script(heading: string, position: number): string {
    return this.#find(heading, position).script;
  }

  /** Moves a file between the homes of root, which the manual leaves to the reader. */
  move(name: string, from: Machine, to: Machine): void {
    copyFileSync(join(from.home, name), join(to.home, name));
    rmSync(join(from.home, name));
  }

  /** Waits until the administrator sees all orderers as ready. */
  async untilReady(): Promise<void> {
    const ids = [...this.orderers.keys()];
    for (let attempt = 1; ; attempt++) {
      const { stdout, stderr } = await this.administrator.run('verbatim status --json');
      const states: { id: number; readiness: string }[] = JSON.parse(stdout || '[]');
      const ready = states.filter(({ readiness }) => readiness === 'ready').map(({ id }) => id);
      if (ready.sort().join() === ids.toSorted().join()) return;
      if (attempt === 100) throw new Error(`not ready: ${stdout}${stderr}`);
      await sleep(200);
    }
  }

  #find(heading: string, position: number): ShellBlock {
    const block = this.#blocks.find((b) => b.heading === heading && b.position === position);
    if (block === undefined) throw new Error(`"${heading}" has no block ${position}`);
    return block;
  }

  /** With each machine the number for which the examples have 2. */
  #targetsOf(block: ShellBlock): [number, Machine][] {
    const { place = '' } = block;
    const named = this.#places?.(place);
    if (named !== undefined) return named.map((machine) => [2, machine]);
    if (place === "the administrator's machine") return [[2, this.administrator]];
    if (place === 'the machine of orderer 2') return [[2, this.orderer(2)]];
    if (place === 'the machine of each orderer') return [...this.orderers];
    if (place === 'all five machines') return [[2, this.administrator], ...this.orderers];
    const machine = this.#machines.get(place);
    if (machine === undefined) throw new Error(`${nameOf(block)} names no machine: "${place}"`);
    return [[2, machine]];
  }

  /** Throws if a line fails without a comment that says so: the later steps would only fail, too. */
  async #run(block: ShellBlock, machine: Machine, id: number): Promise<CommandResult> {
    this.#used.add(block);
    const script = block.script.replaceAll(/\b(orderer@?)2\b/g, `$1${id}`);
    const result = await machine.run(script);
    const name = `${nameOf(block)} on ${machine.address}`;
    const isAsWritten = result.code === 0 && `${result.failedLines}` === `${linesThatFail(block)}`;
    if (!isAsWritten) throw new Error(`${name}:\n${script}${result.stdout}${result.stderr}`);
    this.#t.pass(name);
    return result;
  }
}

type SiteOptions = {
  readonly pages: readonly string[];
  readonly checkouts: Checkouts;
  /** The machines for the bold "on …" of a page, where it has words of its own. */
  readonly places?: (place: string) => readonly Machine[] | undefined;
};

const nameOf = ({ page, heading, position }: ShellBlock): string =>
  `${page}, block ${position} of "${heading}"`;

/** Puts the command on a machine, as "Install" does. */
export const installVerbatim = (machine: Machine) =>
  machine.run(`ln -s verbatim-0.7.0 /opt/verbatim
    ln -s /opt/verbatim/deploy/verbatim.mjs /usr/local/bin/verbatim`);

/** Installs the command by the manual, and lets the administrator log in. */
export async function prepareMachine(site: Site, machine: Machine): Promise<Machine> {
  await site.pasteOn(machine, 2, 'Install', 1);
  // Each stop would take 5 s.
  await machine.run('echo VERBATIM_DRAIN_SECONDS=0 > /etc/default/verbatim');
  await serveSsh(machine, site.administrator);
  return machine;
}

export const atAdministrator = (site: Site, command: string) =>
  site.administrator.run(`verbatim ${command}`);

/** Throws if the command fails: the later steps would only fail, too. */
export async function administer(site: Site, command: string): Promise<CommandResult> {
  const result = await atAdministrator(site, command);
  if (result.code === 0) return result;
  throw new Error(`${command}:\n${result.stdout}${result.stderr}`);
}

/** The versions that the manual installs. */
export const checkouts = { 'verbatim-0.7.0': root, 'verbatim-next': root };

export async function requireOrdering(t: Test, site: Site, when: string): Promise<void> {
  await site.untilReady();
  const result = await site.administrator.run('echo data | verbatim submit');
  t.match(result, { code: 0, stdout: /block \d+, index 0/ }, `it orders ${when}`);
}
