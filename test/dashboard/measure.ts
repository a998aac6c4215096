/**
 * Measures the dashboard with four orderers and a long chain: what a browser loads, how soon it paints,
 * and what an open tab costs its orderer.
 *
 *     npm run bench:dashboard -- [--blocks 1000000]
 */

import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { Browser, Page } from 'playwright-core';
import type { BlockJson, ChainJson } from '../../api/formats/json-types.ts';
import { envelopesType } from '../../api/http/media-types.ts';
import { host } from '../../bench/harness/report.ts';
import { readCpuTime } from '../../bench/harness/usage.ts';
import { writeLongChain } from '../../bench/ledger/long-chain.ts';
import { EnvelopeGenerator } from '../../bench/rest/envelope-generator.ts';
import { createBenchNetwork, ordererPids } from '../../bench/rest/network.ts';
import { apiUrl } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { printTable } from '../../cli/terminal/output.ts';
import { Writer } from '../support/fake-port.ts';
import { launchBrowser, skipReason, verify } from './browser.ts';

const rounds = 5;
const observedSeconds = 20;
const { values } = parseArgs({ options: { blocks: { type: 'string', default: '1000000' } } });
const blocks = Number(values.blocks);
const obstacle =
  skipReason() || (!(Number.isSafeInteger(blocks) && blocks >= 2) && '--blocks must be at least 2');
if (obstacle) {
  console.error(obstacle);
  process.exit(2);
}

const getJson = async <T>(url: string): Promise<T> => (await fetch(url)).json() as Promise<T>;
const median = (numbers: readonly number[]): number =>
  Math.round(numbers.toSorted((a, b) => a - b)[numbers.length >> 1]!);

/** Opens a page with an empty cache. It is complete when `selector` matches. */
async function measureLoad(browser: Browser, name: string, url: string, selector: string) {
  const samples: { paint: number; complete: number; bytes: number }[] = [];
  for (let round = 0; round < rounds; round++) {
    const page = await browser.newPage();
    await page.addInitScript(`new MutationObserver(() => {
      if (document.querySelector('${selector}')) window.completeMs ??= performance.now();
    }).observe(document, { childList: true, subtree: true })`);
    await page.goto(url);
    const isDone = "!!window.completeMs && performance.getEntriesByType('paint').length > 1";
    while (!(await page.evaluate(isDone))) await sleep(100);
    samples.push(
      await page.evaluate(`({
        paint: performance.getEntriesByName('first-contentful-paint')[0].startTime,
        complete: completeMs,
        bytes: performance.getEntries().filter((entry) => entry.initiatorType !== 'fetch')
          .reduce((sum, entry) => sum + (entry.encodedBodySize ?? 0), 0),
      })`),
    );
    await page.close();
  }
  return {
    page: name,
    'files, kB': median(samples.map(({ bytes }) => bytes / 1000)),
    'first paint, ms': median(samples.map(({ paint }) => paint)),
    'with data, ms': median(samples.map(({ complete }) => complete)),
  };
}

/** CPU time of a process in ms per second. */
async function measureCpu(pid: number): Promise<number> {
  const before = readCpuTime(pid).cpuMicros;
  await sleep(1000 * observedSeconds);
  return (readCpuTime(pid).cpuMicros - before) / 1000 / observedSeconds;
}

/** Submits lists of 2,500 transactions, and counts what the open overview requests meanwhile. */
async function measureUnderLoad(page: Page, url: string, pid: number): Promise<void> {
  let lists = 0;
  let requests = 0;
  page.on('request', (request) => {
    requests++;
    if (request.url().includes('/v1/blocks?')) lists++;
  });
  const { creator } = new Writer();
  const envelopes = new EnvelopeGenerator({ channel: 'main', creator, size: 300 });
  const body = envelopes.createList(2500);
  const end = performance.now() + 1000 * observedSeconds;
  let transactions = 0;
  while (performance.now() < end) {
    envelopes.renewList(body);
    const init = {
      method: 'POST',
      headers: { 'content-type': envelopesType },
      body: Buffer.from(body),
    };
    const response = await fetch(`${url}/v1/transactions?wait=certified&results=refused`, init);
    await response.arrayBuffer();
    transactions += Number(response.headers.get('verbatim-accepted'));
  }
  const perSecond = (count: number) => (count / observedSeconds).toFixed(1);
  console.log(
    `At ${perSecond(transactions)} transactions/s, a tab sends ${perSecond(requests)} requests/s, ${perSecond(lists)} of them for the list of blocks.`,
  );
  await page.close();
  // Each range is read once, so that no cache has it.
  const height = Number((await getJson<ChainJson>(`${url}/v1/chain`)).height);
  const count = Math.min(10, Math.floor((height - blocks) / 10));
  const before = readCpuTime(pid).cpuMicros;
  for (let index = 0; index < count; index++) {
    await getJson(`${url}/v1/blocks?from=${blocks + 1 + 10 * index}&limit=10&transactions=none`);
  }
  console.log(
    `A list of ten such blocks takes ${((readCpuTime(pid).cpuMicros - before) / 1000 / count).toFixed(0)} ms of CPU.`,
  );
}

const own = await createBenchNetwork({ writers: 'anyone', durability: 'sync', keep: false });
let browser: Browser | undefined;
try {
  const { network } = own;
  await writeLongChain(network, network.orderers, { blocks, perBlock: 1, envelopeBytes: 300 });
  await supervise(network).launch(network.orderers, { detached: false });
  await supervise(network).waitUntilReady();
  const url = apiUrl(network, 1);
  const [pid = 0] = ordererPids(network);
  const { genesis } = await getJson<ChainJson>(`${url}/v1/chain`);
  const { hash, transactions } = await getJson<BlockJson>(`${url}/v1/blocks/${blocks >> 1}`);
  browser = await launchBrowser();
  console.log(`${blocks} blocks; ${host.machine}; load ${loadavg()[0]?.toFixed(1)}`);
  printTable([
    await measureLoad(browser, 'overview', url, '#blocks'),
    await measureLoad(browser, 'orderers', `${url}/#/orderers`, '.member'),
    await measureLoad(browser, 'block by hash', `${url}/#/search/${hash}`, '.signers'),
    await measureLoad(
      browser,
      'transaction',
      `${url}/#/transactions/${transactions?.[0]}`,
      '.steps',
    ),
    await measureLoad(browser, 'reference', `${url}/docs`, '#problems'),
  ]);

  const withoutTab = await measureCpu(pid);
  const page = await browser.newPage();
  await page.goto(`${url}/#/blocks/${hash}`);
  await page.locator('.steps').waitFor();
  const startedAt = performance.now();
  const { verdict } = await verify(page, genesis);
  console.log(`Verification: ${(performance.now() - startedAt).toFixed(0)} ms. ${verdict}`);
  await page.goto(`${url}/#/`);
  const withTab = await measureCpu(pid);
  console.log(
    `CPU of an idle orderer: ${withoutTab.toFixed(1)} ms/s, with an open overview ${withTab.toFixed(1)} ms/s.`,
  );
  await measureUnderLoad(page, url, pid);
} finally {
  await browser?.close();
  await own.close();
}
