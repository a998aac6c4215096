/** Which channel gives up blocks for the limit of the disk, and what is reported if none can. */
import { mkdirSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t, { type Test } from 'tap';
import { type ChannelSettings, defaultSettings } from '../../ledger/config/settings.ts';
import { DiskLimit } from '../../orderer/host/rest/disk-limit.ts';
import { DiskMeter } from '../../orderer/host/rest/disk-meter.ts';
import type { PruningResult } from '../../orderer/pruning/pruner.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

function setSize(file: string, megabytes: number): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, '');
  truncateSync(file, megabytes * 1e6);
}

/** In MB. Without an obstacle, a channel deletes files of 1 MB until it has `needed`. */
type Channel = {
  size: number;
  readonly needed?: number;
  settings?: Partial<ChannelSettings>;
  obstacle?: 'forbidden' | 'damaged' | 'stopped' | 'failing' | undefined;
};

const need = {
  kind: 'needed',
  ...{ blocks: 768, transactions: 1_000, isForGateways: false },
  ...{ settings: defaultSettings, ordererCount: 4 },
} as const;

/** The limit is 125 MB, so pruning begins at 75 MB. */
async function createLimit(t: Test, channels: readonly Channel[], freeBytes = 1e12) {
  const home = await makeTempFolder(t);
  const logged: unknown[] = [];
  const list = () =>
    channels.map((channel, index) => {
      const folder = join(home, `channel${index}`);
      setSize(join(folder, 'ledger/blocks/segment'), channel.size);
      const pruneOldest = async (bytes: number): Promise<PruningResult> => {
        const { obstacle, size, needed = 0 } = channel;
        if (obstacle === 'forbidden' || obstacle === 'damaged') return { kind: obstacle };
        if (obstacle === 'failing') throw new Error('the disk fails');
        if (size <= needed) return need;
        channel.size = Math.max(needed, size - Math.max(1, Math.floor(bytes / 1e6)));
        return { kind: 'pruned' };
      };
      const isRunning = channel.obstacle !== 'stopped';
      const settings = { ...defaultSettings, ...channel.settings };
      const readSizing = async () => ({ settings, ordererCount: 4 });
      return {
        name: `c${index}`,
        folder,
        readSizing,
        pruneOldest: isRunning ? pruneOldest : undefined,
      };
    });
  const setting = { bytes: 125e6 };
  const limit = new DiskLimit({
    limitBytes: () => setting.bytes,
    channels: list,
    readFreeBytes: () => freeBytes,
    log: ({ why }) => void logged.push(why),
  });
  async function settle() {
    while (await limit.enforce());
    const unmet = limit.metrics.find(({ name }) => name === 'verbatim_disk_limit_unmet');
    const causes = unmet?.values.map(({ labels }) => labels?.['cause']);
    return { sizes: channels.map(({ size }) => size), causes };
  }
  return { limit, settle, logged, setting };
}

t.test('disk limit: the channels share it, and the largest one deletes blocks', async (t) => {
  const sizesAfter = async (...channels: Channel[]) => {
    const { sizes, causes } = await (await createLimit(t, channels)).settle();
    t.strictSame(causes, []);
    return sizes;
  };
  t.strictSame(await sizesAfter({ size: 45 }, { size: 30 }), [45, 30]);
  t.strictSame(await sizesAfter({ size: 10 }, { size: 900 }), [10, 65]);
  t.strictSame(await sizesAfter({ size: 90 }, { size: 70 }, { size: 15 }), [30, 30, 15]);
  t.strictSame(await sizesAfter({ size: 90, needed: 70 }, { size: 50 }), [70, 5]);
  t.strictSame(await sizesAfter({ size: 70, obstacle: 'forbidden' }, { size: 50 }), [70, 5]);
});

t.test('disk limit: one step deletes the whole excess, so that a slow disk keeps up', async (t) => {
  const channel = { size: 190 };
  await (await createLimit(t, [channel])).limit.enforce();
  t.equal(channel.size, 75);
  const equal = [{ size: 90 }, { size: 90 }, { size: 15 }];
  const { limit } = await createLimit(t, equal);
  await limit.enforce();
  await limit.enforce();
  t.match(equal, [{ size: 30 }, { size: 30 }, { size: 15 }], 'one step for each large channel');
});

t.test('disk limit: it follows its setting while the orderer runs', async (t) => {
  const { settle, setting } = await createLimit(t, [{ size: 900 }]);
  setting.bytes = Number.POSITIVE_INFINITY;
  t.strictSame(await settle(), { sizes: [900], causes: undefined });
  setting.bytes = 500e6;
  t.strictSame(await settle(), { sizes: [372], causes: [] });
});

t.test('disk limit: no channel loses blocks for a larger one that is out of order', async (t) => {
  const causes = {
    stopped: 'channel-stopped',
    damaged: 'damaged-block',
    failing: 'pruning-failed',
  };
  for (const obstacle of ['stopped', 'damaged', 'failing'] as const) {
    const large: Channel = { size: 200, obstacle };
    const { settle } = await createLimit(t, [large, { size: 30 }]);
    t.strictSame(await settle(), { sizes: [200, 30], causes: [causes[obstacle]] });
    large.obstacle = undefined;
    t.strictSame(await settle(), { sizes: [45, 30], causes: [] });
  }
});

t.test('disk limit: status, metric and log say why it does not hold', async (t) => {
  const { limit, settle, logged } = await createLimit(t, [
    { size: 80, obstacle: 'forbidden' },
    { size: 50, needed: 50 },
  ]);
  t.strictSame((await settle()).causes, ['pruning-forbidden', 'blocks-needed']);
  const detail =
    /allows 125 MB.* stores 130 MB.* c0 .*forbids pruning.* c1 .*768 blocks.* 1000 trans/;
  t.match(limit.warnings, [{ code: 'disk-limit', detail }]);
  await settle();
  t.strictSame(logged, [limit.warnings[0]?.detail]);

  const small = await createLimit(t, [{ size: 40 }], 59e6);
  t.strictSame(await small.settle(), { sizes: [40], causes: ['small-disk'] });
});

t.test('disk limit: it names the command before unfit settings let it be exceeded', async (t) => {
  const usual = { pruning: 'allowed', hardened: true } as const;
  const channel: Channel = { size: 1, settings: usual };
  const channels = [channel];
  const { limit, settle, logged, setting } = await createLimit(t, channels);
  const warningAt = async (bytes: number) => {
    setting.bytes = bytes;
    await limit.checkSettings();
    await settle();
    return limit.warnings[0]?.detail;
  };
  t.match(await warningAt(50e6), /c0 has settings .* run `verbatim network limit 0.05`/);
  t.match(logged, [/`verbatim network limit 0.05`/]);
  t.strictSame((await settle()).causes, ['settings-unfit']);
  t.match(await warningAt(1e6), /`verbatim network limit 0.04`.*lowest limit/);
  t.equal(await warningAt(4e9), undefined);
  channel.settings = { pruning: 'allowed' };
  t.match(await warningAt(4e9), /hardened=true --channel c0`, and then `verbatim network limit 4`/);
  channel.settings = usual;
  channels.push({ size: 1, settings: { hardened: true } });
  t.match(await warningAt(9e9), /c1 forbids pruning.* run `verbatim network limit 9`/);
  t.equal(await warningAt(Number.POSITIVE_INFINITY), undefined);
});

t.test(
  'disk meter: counts what the orderer stores, also behind a link, and nothing else',
  async (t) => {
    const [home, otherDisk] = [await makeTempFolder(t), await makeTempFolder(t)];
    symlinkSync(otherDisk, join(home, 'ledger'));
    const files = ['ledger/blocks/a', 'ledger/database/a', 'ledger/index/a', 'journal/a'];
    for (const file of [...files, 'journal/aside/a', 'evidence', 'log', 'log.old', 'monday.backup'])
      setSize(join(home, file), 1);
    t.strictSame(await new DiskMeter().measure([home]), [
      { total: 8e6, ledger: 3e6, blocks: 1e6, journal: 1e6, aside: 1e6 },
    ]);
  },
);
