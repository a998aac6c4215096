/** A thread that runs channels for the main thread (`channel-threads.ts`). */

import { strict as assert } from 'node:assert';
import { setTimeout as sleep } from 'node:timers/promises';
import { parentPort } from 'node:worker_threads';
import type { Log, LogEntry } from '../../observability/log.ts';
import { describeError } from '../../observability/log-output.ts';
import { mirrorChannel } from './channel-mirror.ts';
import { type ChannelKind, runChannel } from './channel-run.ts';
import type { RunRequest, ToMain, ToThread } from './channel-threads.ts';
import type { ThreadCalls } from './thread-calls.ts';

/**
 * Only a few channels open at a time. Otherwise the handshakes of all would wait for each other until
 * they time out, and each would hold its journal in memory meanwhile.
 */
const newestOpenings: Promise<unknown>[] = Array.from({ length: 4 }, () => Promise.resolve());
/** The next channel waits no longer for one that migrates its ledger or copies a chain. */
const openingWaitMsMax = 2_000;

assert(parentPort !== null, 'started as a worker thread');
parentPort.on('message', serve);

function openInTurn<Result>(open: () => Promise<Result>): Promise<Result> {
  const previous = newestOpenings.shift() as Promise<unknown>;
  const opening = previous.then(open);
  const timeout = previous.then(() => sleep(openingWaitMsMax));
  newestOpenings.push(Promise.race([opening.catch(() => {}), timeout]));
  return opening;
}

const waitForOtherChannels = () => Promise.all(newestOpenings);

function serve({ kindUrl, setup, hasDebugLog, port, ...start }: RunRequest): void {
  const send = (message: ToMain) => port.postMessage(message);
  const write = (entry: LogEntry): void => send({ kind: 'log', entry });
  const debug: Log['debug'] = (message, details) => write({ level: 'debug', message, ...details });
  const log = Object.assign(write, { debug: hasDebugLog ? debug : undefined });
  const kind: ChannelKind<unknown, unknown, ThreadCalls> = (context) =>
    openInTurn(async () =>
      context.signal.aborted ? undefined : (await import(kindUrl)).openKind(context),
    );
  let newestSetup = setup;
  let mirror: ReturnType<typeof mirrorChannel> | undefined;

  const run = runChannel(
    kind,
    { ...start, setup: () => newestSetup, log, waitForOtherChannels },
    (event) => {
      if (event.kind === 'open') {
        const { port: api, calls: own, metrics } = event.channel;
        const calls = { ...own, metrics };
        mirror = mirrorChannel(api, port, calls);
        send({ kind: 'open', channel: { state: mirror.state, callNames: Object.keys(calls) } });
      } else if (event.kind === 'failed') {
        // The cause of an error may hold values that cannot be sent.
        send({ kind: 'failed', error: new Error(describeError(event.error)) });
      } else send(event);
    },
  );

  port.on('message', (message: ToThread) => {
    if (message.kind === 'setup') newestSetup = message.setup;
    else if (message.kind === 'close') run.close();
    else mirror?.onMessage(message);
  });
}
