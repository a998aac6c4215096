/** Reads the files that people give to `verbatim verify`, and reports why one is rejected. */
import { attempt } from '../../base/attempt.ts';
import { findJson } from '../../base/mailed-text.ts';
import { type Rejected, Rejection } from '../../ledger/verify/rejection.ts';
import { decodeText, utf16Encoding } from '../../orderer/files/text-file.ts';
import { trustedFiles } from './anchors.ts';
import { describeRejected, verificationFailure } from './block-source.ts';
import { describeMisfit, withArticle } from './file-kinds.ts';
import { readWholeInput } from './input-files.ts';

/** A receipt has a whole block and all configs. Twice this many bytes still fit into a string. */
export const receiptBytesMax = 250 << 20;

/** The files that one command reads. */
export class SavedFiles {
  /** Sentences about those that look as if they cannot be read. Only a verifier finds out whether that is so. */
  readonly misfits: string[] = [];

  /** Reads a file, or standard input. `kinds`: what it may be, such as "proof". */
  readBytes(kinds: readonly string[], file: string | undefined, bytesMax: number): Promise<Buffer> {
    return this.#read(kinds, file, () => bytesMax);
  }

  async #read(
    kinds: readonly string[],
    file: string | undefined,
    bytesMaxOf: (beginning: Buffer) => number,
  ) {
    const bytes = await readWholeInput(file, bytesMaxOf);
    if (bytes === undefined) {
      const what = withArticle(kinds.join(' or '));
      throw new Rejection('damaged', `${file ?? 'the input'} is too large for ${what}`);
    }
    const misfit = describeMisfit(bytes, kinds);
    if (misfit !== undefined) this.misfits.push(`${file ?? 'The input'} ${misfit}`);
    return bytes;
  }

  /** UTF-16 takes twice the room. The verifiers undo all other changes of editors and mail programs. */
  async readText(kinds: readonly string[], file: string | undefined, lengthMax: number) {
    const bytesMaxOf = (beginning: Buffer) => (utf16Encoding(beginning) ? 2 : 1) * lengthMax;
    return decodeText(await this.#read(kinds, file, bytesMaxOf));
  }
}

/** The JSON of a receipt or of evidence, which may have been mailed. */
export function parseSavedJson(text: string): unknown {
  const value = attempt(() => JSON.parse(text)) ?? attempt(() => JSON.parse(findJson(text)!));
  if (value !== undefined) return value;
  const causes = 'it is cut off, or was edited, or has several files in it';
  throw new Rejection('damaged', `the input is not JSON: ${text.trim() ? causes : 'it is empty'}`);
}

export function requireOk<Verdict extends { readonly ok: true } | Rejected>(verdict: Verdict) {
  if (!verdict.ok) throw new Rejection(verdict.reason, verdict.why);
  return verdict as Exclude<Verdict, Rejected>;
}

/** Runs a command, and turns its `Rejection` into a Failure that ends with the reason. Standard output stays empty, because scripts take what is there for verified. */
export async function reportingRejection(run: (files: SavedFiles) => Promise<void>) {
  const files = new SavedFiles();
  try {
    await run(files);
  } catch (error) {
    if (!(error instanceof Rejection)) throw error;
    const trusted = [...trustedFiles].join(' and ') || process.env['VERBATIM_PASS'];
    const why = [
      error.message,
      ...(error.reason === 'damaged' ? files.misfits : []),
      ...(error.reason === 'other-chain' && trusted
        ? [`This command has trusted ${trusted}, and --genesis names another file`]
        : []),
    ].join('. ');
    throw verificationFailure(describeRejected({ reason: error.reason, why }));
  }
}
