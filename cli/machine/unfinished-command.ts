/**
 * The record of a command that has begun to change something, and has not finished. Most commands need none, because
 * they find what is left to do. The others would take their own work for a reason to refuse, or would do it twice.
 */
import { createHash } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { ProblemError } from '../../client/transport/request.ts';
import { errorCode } from '../terminal/file-errors.ts';
import { writeDurably } from './durable-files.ts';
import { withLock } from './processes.ts';

/** Begins the name of whatever a command keeps in a folder until it has finished. */
export const unfinishedPrefix = '.unfinished';

/** `Note`: what a repetition must know. It is stored as JSON. */
export class UnfinishedCommand<Note> {
  readonly file: string;

  /** `words`: the command, and the arguments that make another run a repetition of it. */
  constructor(folder: string, words: string) {
    const hash = createHash('sha256').update(words).digest('hex').slice(0, 16);
    this.file = join(folder, `${unfinishedPrefix}.${hash}`);
  }

  /** Undefined if no run has been interrupted. */
  read(): Note | undefined {
    return attempt(() => JSON.parse(readFileSync(this.file, 'utf8')));
  }

  /** A command that changes only the chain works without a folder that it can write, and then has no record. */
  async write(note: Note): Promise<void> {
    await writeDurably(this.file, `${JSON.stringify(note)}\n`).catch((error) => {
      if (!['ENOENT', 'EACCES', 'EPERM', 'EROFS'].includes(errorCode(error) ?? '')) throw error;
    });
  }

  remove(): void {
    attempt(() => rmSync(this.file));
  }
}

/**
 * Runs a command, which gets the note of an interrupted run, and calls `begin` before its first change. The record
 * stays if the command is killed, or cannot tell whether its change took effect. A refusal leaves no new one.
 */
export function runRepeatably<Note = true, Result = void>(
  folder: string,
  words: string,
  run: (earlier: Note | undefined, begin: (note: Note) => Promise<void>) => Promise<Result>,
): Promise<Result> {
  const record = new UnfinishedCommand<Note>(folder, words);
  return withLock(record.file, async () => {
    const earlier = record.read();
    try {
      const result = await run(earlier, async (note) => {
        if (note !== earlier) await record.write(note);
      });
      record.remove();
      return result;
    } catch (error) {
      if (isRefusal(error) && earlier === undefined) record.remove();
      throw error;
    }
  });
}

function isRefusal(error: unknown): boolean {
  if (error instanceof ProblemError) return error.problem.status < 500;
  return error instanceof Failure && !['timeout', 'unreachable'].includes(error.kind);
}
