/** Connects an orderer or a command to a counter at a Unix socket. */
import type { Socket } from 'node:net';
import {
  type CounterAnswer,
  type CounterCall,
  type CounterIdentity,
  type CounterPort,
  type CounterStatus,
  type IdentityCall,
  identityOf,
} from './interface.ts';
import { answerBytesMax, decodeAnswer, encodeRequest, FrameReader, frameOf } from './messages.ts';
import { connectTo } from './process/socket-path.ts';
import { Session } from './session.ts';

const retryMsMin = 20;
const retryMsMax = 1000;
const askTimeoutMs = 5000;

type CounterClientOptions = {
  readonly socket: string;
  readonly channel: string;
  /** The status has another kind, cause or instance. */
  onChange?(): void;
  /** The counter has forgotten a report that it gave, and is being renewed. */
  onRollback?(): void;
  /** An idle counter is asked this often. One that is silent for a whole interval is unreachable. */
  readonly heartbeatMs?: number;
};

/** The counter of one channel. It connects again until `close`, and calls wait meanwhile. */
export class CounterClient implements CounterPort {
  readonly #options: CounterClientOptions;
  readonly #session: Session;
  readonly #heartbeat: NodeJS.Timeout;
  #retry: NodeJS.Timeout | undefined;
  #retryMs = retryMsMin;
  #socket: Socket | undefined;
  /** As told on the present connection. */
  #identity: CounterIdentity | undefined;
  #status: CounterStatus;
  #isIdentifying = false;
  /** Heartbeats since the call that is under way was sent. */
  #silentBeats = 0;
  #isClosed = false;

  constructor(options: CounterClientOptions) {
    const { socket, heartbeatMs = 2000 } = options;
    this.#options = options;
    this.#status = { kind: 'unreachable', cause: `${socket} has not answered yet` };
    this.#session = new Session({
      send: (call) => this.#send(call),
      onRollback: () => options.onRollback?.(),
    });
    this.#heartbeat = setInterval(() => this.#beat(), heartbeatMs).unref();
    this.#connect();
  }

  get status(): CounterStatus {
    return this.#status;
  }

  call(call: CounterCall, done: (answer: CounterAnswer) => void): void {
    this.#session.call(call, done);
  }

  /** Calls that wait get no answer. */
  close(): void {
    this.#isClosed = true;
    clearInterval(this.#heartbeat);
    clearTimeout(this.#retry);
    this.#socket?.destroy();
  }

  #connect(): void {
    connectTo(this.#options.socket).then(
      (socket) => (this.#isClosed ? socket.destroy() : this.#use(socket)),
      (error) => this.#retryLater(causeOf(this.#options.socket, error)),
    );
  }

  #use(socket: Socket): void {
    this.#socket = socket;
    readAnswers(socket, this.#options.socket, {
      onAnswer: (answer) => this.#receive(answer),
      onEnd: (cause) => {
        this.#socket = this.#identity = undefined;
        this.#session.disconnected();
        this.#retryLater(cause);
      },
    });
    // The session must know the key before it sends a call.
    this.#send({ kind: 'identify' });
  }

  #send(call: CounterCall): void {
    this.#silentBeats = 0;
    this.#socket?.write(frameOf(encodeRequest({ channel: this.#options.channel, call })));
  }

  #retryLater(cause: string): void {
    if (this.#isClosed) return;
    this.#retry = setTimeout(() => this.#connect(), this.#retryMs).unref();
    this.#retryMs = Math.min(2 * this.#retryMs, retryMsMax);
    this.#setStatus({ kind: 'unreachable', cause });
  }

  #receive(answer: CounterAnswer): void {
    if (this.#session.isIdle) {
      this.#socket?.destroy(new Error('it answered without a call'));
      return;
    }
    const isFirst = this.#identity === undefined;
    if (answer.kind === 'identity') this.#identity = answer.identity;
    if (this.#identity === undefined) {
      this.#socket?.destroy(new Error('it did not tell its identity'));
      return;
    }
    this.#retryMs = retryMsMin;
    this.#setStatus({ kind: 'reachable', identity: this.#identity });
    if (this.#isClosed) return;
    if (isFirst) this.#session.connected(this.#identity.key);
    else this.#session.answered(answer);
  }

  /** A silent connection stays open: the counter could still execute its call after a repetition. */
  #beat(): void {
    if (this.#socket === undefined) return;
    if (this.#session.isIdle) this.#identify();
    if (++this.#silentBeats > 1)
      this.#setStatus({ kind: 'unreachable', cause: `${this.#options.socket} does not answer` });
  }

  #identify(): void {
    if (this.#isIdentifying) return;
    this.#isIdentifying = true;
    this.#session.call({ kind: 'identify' }, () => {
      this.#isIdentifying = false;
    });
  }

  #setStatus(status: CounterStatus): void {
    const summaryOf = (each: CounterStatus): string =>
      each.kind === 'reachable' ? each.identity.instance : each.cause;
    const isChanged = summaryOf(status) !== summaryOf(this.#status);
    this.#status = status;
    if (isChanged) this.#options.onChange?.();
  }
}

/** One call on a connection of its own. Rejects if the counter is unreachable or refuses. */
export async function askCounter(
  path: string,
  channel: string,
  call: IdentityCall,
): Promise<CounterIdentity> {
  const unreachable = (cause: string): Error => new Error(`the counter is unreachable: ${cause}`);
  const request = frameOf(encodeRequest({ channel, call }));
  const socket = await connectTo(path).catch((error) => {
    throw unreachable(causeOf(path, error));
  });
  socket.setTimeout(askTimeoutMs, () => socket.destroy(new Error('it does not answer')));
  const answer = new Promise<CounterAnswer>((onAnswer, onError) => {
    readAnswers(socket, path, { onAnswer, onEnd: (cause) => onError(unreachable(cause)) });
    socket.write(request);
  });
  return identityOf(await answer.finally(() => socket.destroy()));
}

function readAnswers(
  socket: Socket,
  path: string,
  { onAnswer, onEnd }: { onAnswer(answer: CounterAnswer): void; onEnd(cause: string): void },
): void {
  const frames = new FrameReader(answerBytesMax);
  let cause = `${path} has closed the connection`;
  socket.on('error', (error) => {
    cause = causeOf(path, error);
  });
  socket.on('close', () => onEnd(cause));
  socket.on('data', (chunk: Buffer) => {
    const message = frames.add(chunk);
    if (message === 'incomplete') return;
    const answer = message === 'invalid' ? undefined : decodeAnswer(message);
    if (answer === undefined) socket.destroy(new Error('its answer is malformed'));
    else onAnswer(answer);
  });
}

function causeOf(path: string, { code, message }: NodeJS.ErrnoException): string {
  if (code === 'ENOENT' || code === 'ECONNREFUSED') return `no process listens at ${path}`;
  if (code === 'EACCES') return `this user may not open ${path}, which takes the counter's group`;
  return `the connection to ${path} failed: ${message}`;
}
