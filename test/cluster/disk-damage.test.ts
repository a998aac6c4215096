/**
 * Damages files of an orderer while it is stopped. The restarted orderer must log the damage, serve
 * no invalid block, and recover the lost data from the others.
 */

import { strict as assert } from 'node:assert';
import { spawn } from 'node:child_process';
import {
  cpSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { writePidFile } from '../../cli/machine/processes.ts';
import { apiUrl, genesisFile, ordererHome } from '../../cli/network/home.ts';
import { ordererProgram, supervise } from '../../cli/network/orderers.ts';
import { Client } from '../../client/client.ts';
import { ProblemError, readBody, request } from '../../client/transport/request.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { Arena } from '../../orderer/journal/arena.ts';
import { decodeHeader, Group, groupSize, sectorBytes } from '../../orderer/journal/group.ts';
import { verbatim } from '../networks/command-line.ts';
import { startNetwork } from '../networks/network.ts';
import { Auditor } from '../support/auditor.ts';
import { openLedger } from '../support/damaged-ledger.ts';
import { createEarlierLedger } from '../support/earlier-ledger.ts';
import { toNewBlock } from '../support/unsigned-chain.ts';

const network = await startNetwork(t, { writers: 'anyone' });
/** The orderer with the damaged files. */
const id = 4;
const url = apiUrl(network, id);
const client = new Client({ orderers: [apiUrl(network, 1)] });
const ids: string[] = [];

async function submit(count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    const { id } = await client.submitData(Buffer.from(`transaction ${ids.length}.`));
    ids.push(id);
  }
}

const pathOf = (...names: readonly string[]): string =>
  join(ordererHome(network.home, id), ...names);

/** Files in a folder of the orderer. */
function filesOf(folder: string, pattern: RegExp): string[] {
  const names = readdirSync(pathOf(folder)).filter((name) => pattern.test(name));
  return names.sort().map((name) => pathOf(folder, name));
}

const segments = (): string[] => filesOf('ledger/blocks', /^segment/);
const tables = (): string[] => filesOf('ledger/database', /\.ldb$/);

function change(file: string, edit: (bytes: Buffer) => unknown): void {
  const bytes = readFileSync(file);
  edit(bytes);
  writeFileSync(file, bytes);
}

/** Flips a bit, `distance` bytes after a text, in the file that contains it. */
function flipBitAfter(text: string, files: readonly string[], distance = 0): void {
  const file = files.find((file) => readFileSync(file).includes(text));
  assert(file, `a file contains ${text}`);
  change(file, (bytes) => (bytes[bytes.indexOf(text) + distance]! ^= 1));
}

/** Waits until the ledger has written a block with this text. */
async function waitUntilWritten(text: string): Promise<void> {
  const isThere = (file: string): boolean => readFileSync(file).includes(text);
  while (!segments().some(isThere)) await sleep(5);
}

async function stopOrderer(): Promise<void> {
  supervise(network).signal(id, 'SIGKILL');
  while (supervise(network).isRunning(id)) await sleep(5);
}

async function startOrderer(): Promise<void> {
  await supervise(network).launch(network.orderers, { detached: false });
  await supervise(network).waitUntilReady([id]);
}

/**
 * Stops the orderer, damages its files and starts it again. Returns the new log entries once the
 * chain is intact and the log contains `last`.
 */
async function damageAndRestart(t: Test, damage: () => void, last = ''): Promise<string> {
  await stopOrderer();
  damage();
  const before = readFileSync(supervise(network).logFile(id)).length;
  await startOrderer();
  await submit(2);
  await checkChain(t);
  const newLog = (): string =>
    readFileSync(supervise(network).logFile(id)).subarray(before).toString();
  while (!newLog().includes(last)) await sleep(5);
  return newLog();
}

/** Logged when the orderer votes again. */
const newEpochMessage = 'another config is in force';

/** Expects that the orderer serves a valid chain with all transactions. */
async function checkChain(t: Test): Promise<void> {
  const genesis = readFileSync(genesisFile(network.home));
  const auditor = new Auditor(nodeCrypto, genesis);
  t.ok(genesis.equals(await readBlock(0)), 'block 0 is unchanged');
  const { height } = await client.chain();
  await request(`${url}/v1/chain?minHeight=${height}&timeout=60`, {});
  const errors: string[] = [];
  while (auditor.height < Number(height)) {
    const error = auditor.check(await readBlock(auditor.height));
    if (error !== undefined) {
      errors.push(error);
      break;
    }
  }
  for (const id of ids) await request(`${url}/v1/transactions/${id}`, {});
  t.strictSame(errors, []);
}

/** Reads a block, and waits until it is repaired if it is damaged. */
async function readBlock(number: number): Promise<Uint8Array> {
  for (;;) {
    try {
      const accept = 'application/octet-stream';
      const response = await request(`${url}/v1/blocks/${number}`, { accept });
      return await readBody(response, Infinity);
    } catch (error) {
      if (!(error instanceof ProblemError && error.code === 'damaged-block')) throw error;
      await sleep(5);
    }
  }
}

t.test('ledger: flipped bits in the segment of a killed process', async (t) => {
  await submit(40);
  await waitUntilWritten('transaction 39.');
  const log = await damageAndRestart(
    t,
    () => {
      flipBitAfter('transaction 20.', segments());
      flipBitAfter('transaction 30.', segments(), 200);
    },
    'damaged block repaired',
  );
  t.match(log, /damaged block found/);
});

t.test('scrub: reports a damaged block, and the running orderer repairs it', async (t) => {
  await stopOrderer();
  flipBitAfter('transaction 10.', segments());
  const scrub = () => verbatim(['scrub'], { VERBATIM_HOME: network.home });
  t.match(await scrub(), {
    code: 6,
    stdout: /^Orderer 4: \d+ blocks, 1 damaged$/m,
    stderr: /^Orderer 4: block \d+: data hash mismatch$/m,
  });
  await startOrderer();
  t.match(await scrub(), { code: 0, stdout: /^Orderer 4: \d+ blocks, 0 damaged$/m });
});

t.test('ledger: a truncated and a missing segment', async (t) => {
  const truncated = await damageAndRestart(t, () => {
    const newest = segments().at(-1)!;
    // Half of the file may be zeros that fill the last sector.
    truncateSync(newest, Math.max(0, readFileSync(newest).indexOf('transaction ')));
  });
  t.match(truncated, /blocks \d+ to \d+ are lost/);
  const missing = await damageAndRestart(t, () => rmSync(segments()[0]!), 'damaged block repaired');
  t.match(missing, /damaged block found/);
});

/** Stores the chain of the stopped orderer as earlier versions did. */
async function moveToLevelDB(): Promise<void> {
  const store = await openLedger(pathOf());
  const blocks = await store.blocks(0, store.height, Number.POSITIVE_INFINITY);
  await store.close();
  for (const name of ['ledger', 'tip']) rmSync(pathOf(name), { recursive: true });
  await createEarlierLedger(pathOf(), blocks.map(toNewBlock));
}

t.test('ledger: stored in LevelDB by an earlier version', async (t) => {
  await stopOrderer();
  await moveToLevelDB();
  await startOrderer();
  await submit(2);
  await checkChain(t);
});

t.test(
  'database: is rebuilt after damage at which LevelDB aborts, and after its loss',
  async (t) => {
    // At this start, LevelDB moves the records from its log into a table.
    await damageAndRestart(t, () => {});
    // An invalid key length: LevelDB has an assertion for it.
    const damaged = await damageAndRestart(t, () =>
      change(tables()[0]!, (bytes) => (bytes[1] = 1)),
    );
    t.match(damaged, /database .*damaged.*checksum/);
    const lost = await damageAndRestart(t, () =>
      rmSync(pathOf('ledger/database'), { recursive: true }),
    );
    t.notMatch(damaged + lost, /damaged block found|are lost|may have been lost/);
  },
);

t.test('tip file: damaged, and missing', async (t) => {
  const flipped = await damageAndRestart(t, () =>
    change(pathOf('tip'), (bytes) => (bytes[20]! ^= 1)),
  );
  t.match(flipped, /two copies/);
  const lost = await damageAndRestart(t, () => rmSync(pathOf('tip')));
  t.match(lost, /tip is missing or damaged/);
});

t.test('ledger: missing', async (t) => {
  const log = await damageAndRestart(t, () => rmSync(pathOf('ledger'), { recursive: true }));
  t.match(log, /blocks is missing/);
});

t.test('log: the orderer runs without it if the disk is full', async (t) => {
  await stopOrderer();
  const log = openSync('/dev/full', 'w');
  const args = [ordererProgram, '--home', pathOf()];
  const orderer = spawn(process.execPath, args, { stdio: ['ignore', log, 'inherit'] });
  writePidFile(pathOf('pid'), orderer.pid!);
  await supervise(network).waitUntilReady([id]);
  await submit(2);
  await checkChain(t);
});

t.test('journal: an incomplete last write loses no votes', async (t) => {
  const log = await damageAndRestart(t, () => {
    const segment = filesOf('journal', /^segment/)[0]!;
    change(segment, (bytes) => {
      // The orderer may have acted on each group that it wrote, so the first sector of one more is added.
      let [end, last] = [0, decodeHeader(bytes)!];
      for (let next: typeof last | undefined = last; next; next = decodeHeader(bytes.subarray(end)))
        [end, last] = [end + groupSize(next.bytes), next];
      const group = new Group(new Arena({ allocateAligned: (size) => new Uint8Array(size) }));
      group.append(1, 1, 0, [new Uint8Array(4 * sectorBytes)], undefined);
      bytes.set(group.seal({ ...last, group: last.group + 1 })[0]!.subarray(0, sectorBytes), end);
    });
  });
  t.notMatch(log, /recovering|may have been lost/);
});

t.test('journal: after a flipped bit, the orderer votes again in a new epoch', async (t) => {
  const log = await damageAndRestart(
    t,
    () => change(filesOf('journal', /^segment/)[0]!, (bytes) => (bytes[5_000]! ^= 1)),
    newEpochMessage,
  );
  t.match(log, /votes may have been lost/);
});

t.test('journal: a restored backup of all files is detected as old (D19)', async (t) => {
  const names = ['ledger', 'journal', 'tip', 'boot'];
  await stopOrderer();
  for (const name of names) cpSync(pathOf(name), pathOf('copy', name), { recursive: true });
  await startOrderer();
  await submit(10);
  const putBack = (): void => {
    for (const name of names) {
      rmSync(pathOf(name), { recursive: true });
      renameSync(pathOf('copy', name), pathOf(name));
    }
  };
  t.match(await damageAndRestart(t, putBack, newEpochMessage), /folder was copied/);
});
