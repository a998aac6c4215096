/** Real orderers on loopback. Every request to orderer 1, also from the other orderers, goes to the liar. */

import assert from 'node:assert/strict';
import { cpSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { createEnvelopeSigner } from '../../cli/client/envelopes.ts';
import {
  apiUrl,
  clientMsp,
  keyFile,
  type Network,
  openNetwork,
  ordererHome,
  ordererKeyFile,
  readGenesisFile,
} from '../../cli/network/home.ts';
import { readSettingsFile, settingsFile, writeJson } from '../../cli/network/orderer-settings.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { Supervisor } from '../../cli/supervisor/supervisor.ts';
import { Client } from '../../client/client.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { createNetwork } from '../networks/network.ts';
import { createOwner } from '../networks/ports.ts';
import type { CommandResult } from '../support/programs.ts';
import { Commands } from './commands.ts';
import { Liar } from './liar.ts';

export const liarId = 1;
/** The correct orderer that is down, or alone intact, in some situations. */
export const victimId = 2;
/** Correct, and running in every situation. */
export const witnessIds = [3, 4] as const;
/** A fifth orderer may be added. */
const innerId = 6;

export async function waitUntil(what: string, condition: () => unknown): Promise<void> {
  for (const endMs = performance.now() + 40_000; !(await condition()); await sleep(20))
    assert(performance.now() < endMs, `it does not happen that ${what}`);
}

export class LiarNetwork {
  readonly folder: string;
  readonly home: string;
  readonly liar: Liar;
  readonly commands = new Commands();
  readonly genesis: Uint8Array;
  /** Verifies, and asks only correct orderers. */
  readonly truth: Client;
  /** The place of the liar in the list of URLs that clients get. */
  liarIndex = 0;
  readonly #network: Network;
  readonly #owner: ReturnType<typeof createOwner>;

  private constructor(owner: ReturnType<typeof createOwner>, network: Network) {
    [this.folder, this.home] = [dirname(network.home), network.home];
    [this.#owner, this.#network] = [owner, network];
    const genesis = readGenesisFile(this.home);
    const [url, innerUrl] = [this.urlOf(liarId), this.urlOf(innerId)];
    this.genesis = genesis;
    this.liar = new Liar({ id: liarId, signer: this.signerOf(liarId), genesis, url, innerUrl });
    this.truth = this.createClient(witnessIds.map(this.urlOf));
  }

  /** The orderers are not started yet. */
  static async create(): Promise<LiarNetwork> {
    const owner = createOwner();
    const network = new LiarNetwork(owner, await createNetwork(owner));
    const listen = new URL(network.liar.options.innerUrl).host;
    await network.changeSettings(liarId, ({ api }) => ({ api: { ...api, listen } }));
    network.resetAdministrator();
    await network.liar.listen();
    owner.teardown(() => network.liar.close());
    owner.teardown(() => network.supervisor.stop());
    return network;
  }

  /** The administrator has only block 0 and keys, as on another machine. */
  resetAdministrator(): void {
    rmSync(this.path('administrator'), { recursive: true, force: true });
    for (const name of ['genesis.block', 'admin', 'client'])
      cpSync(join(this.home, name), this.path(`administrator/${name}`), { recursive: true });
  }

  readonly path = (name: string): string => join(this.folder, name);
  readonly urlOf = (id: number): string => apiUrl(this.#network, id);
  readonly signerOf = (id: number) => loadIdentity(ordererKeyFile(ordererHome(this.home, id)));

  get ids(): readonly number[] {
    return openNetwork(this.home).orderers;
  }

  get urls(): string[] {
    const correct = this.ids.filter((id) => id !== liarId);
    return correct.toSpliced(this.liarIndex, 0, liarId).map(this.urlOf);
  }

  /** It does not check the ports, because the liar has that of orderer 1. */
  get supervisor(): Supervisor {
    return new Supervisor({ ...supervise(openNetwork(this.home)).network, ports: () => [] });
  }

  async changeSettings(id: number, change: (old: ReturnType<typeof readSettingsFile>) => object) {
    const file = settingsFile(ordererHome(this.home, id));
    const settings = readSettingsFile(file);
    await writeJson(file, { ...settings, ...change(settings) });
  }

  async start(ids = this.ids): Promise<void> {
    await this.supervisor.launch(ids, { detached: false });
    await this.supervisor.startListening(ids);
  }

  createClient(orderers = this.urls): Client {
    return new Client({ orderers, trust: { crypto: nodeCrypto, genesis: this.genesis } });
  }

  /** Throws if the command prints a stack trace or an escape code. Without URLs, it runs on the orderers' machine. */
  async run(words: string, urls = this.urls): Promise<CommandResult> {
    const home = urls.length > 0 ? this.path('administrator') : this.home;
    const environment = { VERBATIM_HOME: home, VERBATIM_API: urls.join(',') };
    const result = await this.commands.run({ args: words.split(' '), environment });
    const { stdout, stderr } = result;
    const [trace] = /.*\n\s+at .*/.exec(stderr) ?? [];
    assert(trace === undefined, `the command crashes: ${trace}`);
    assert(!(stdout + stderr).includes('\x1b'), 'the command prints an escape code of the liar');
    return result;
  }

  /** Resolves to the output of a command that must succeed. */
  async succeed(words: string, urls = this.urls): Promise<string> {
    const { code, stdout, stderr } = await this.run(words, urls);
    assert(code === 0, `\`${words}\` exits with ${code}: ${stderr.slice(-400)}`);
    return stdout;
  }

  createEnvelope(): Uint8Array {
    const key = keyFile(this.home, 'client');
    return createEnvelopeSigner({ key, msp: clientMsp, channel: 'main' })(Buffer.from('data'));
  }

  /** Orders this many blocks, and waits until all running orderers have them. Resolves to the last transaction. */
  async extend(count = 1) {
    for (let left = count; left > 1; left--) await this.truth.submit(this.createEnvelope());
    const { id, block } = await this.truth.submit(this.createEnvelope());
    assert(block !== undefined, 'nothing is ordered');
    const number = Number(block.number);
    for (const each of this.ids.filter(this.supervisor.isRunning))
      await waitUntil(`orderer ${each} gets block ${number}`, () => this.hashAt(each, number));
    return { id, number, hash: block.hash! };
  }

  /** Undefined if the orderer lacks the block. */
  async hashAt(id: number, number: number): Promise<string | undefined> {
    const url = this.urlOf(id === liarId ? innerId : id);
    const response = await fetch(`${url}/v1/blocks/${number}/header`).catch(() => undefined);
    return ((await response?.json()) as { hash?: string } | undefined)?.hash;
  }

  /** `close` calls it first. */
  teardown(close: () => unknown): void {
    this.#owner.teardown(close);
  }

  async close(): Promise<void> {
    this.commands.close();
    await this.#owner.close();
  }
}
