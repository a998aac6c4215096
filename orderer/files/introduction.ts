/**
 * The file with which an orderer finds the others, and is let in by them, before its own ledger lists it. An orderer
 * that has this file reads other orderers by its key.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { attempt } from '../../base/attempt.ts';
import { fromBase64, toBase64 } from '../../base/text.ts';
import { consentersMax } from '../../ledger/config/membership.ts';
import type { Approval } from '../../ledger/consortium/approvals.ts';
import { DerReader, encodeElement, tags } from '../../ledger/der.ts';
import { FileError } from './stored-file.ts';
import { readTextFile } from './text-file.ts';

export type ShownProposal = { readonly terms: Uint8Array; readonly approvals: readonly Approval[] };

export type Introduction = {
  /** The API of each other orderer when this one joined, by id. */
  readonly urls: Readonly<Record<string, string>>;
  readonly proposal?: ShownProposal | undefined;
};

/** Anyone can make an orderer read this much. It is enough for about a hundred channels. */
const shownBytesMax = 256 * 1024;
/** Enough for an old and a new key of each member. */
const approvalsMax = 2 * consentersMax;
const keyBytesMax = 256;

export const introductionFile = (folder: string): string => join(folder, 'introduction.json');

export const formatIntroduction = ({ urls, proposal }: Introduction): string =>
  `${JSON.stringify({ urls, proposal: proposal && toBase64(packProposal(proposal)) }, null, 2)}\n`;

/** Undefined if the folder has none. Throws a FileError if it is damaged. A proposal that cannot be shown is left out. */
export function readIntroduction(folder: string): Introduction | undefined {
  const [file, remedy] = [introductionFile(folder), 'replace its content by {"urls": {}}'];
  if (!existsSync(file)) return undefined;
  const text = readTextFile(file, remedy);
  const { urls, proposal } = attempt(() => JSON.parse(text)) ?? {};
  const isUrl = (url: unknown) =>
    typeof url === 'string' && /^https?:/.test(url) && URL.canParse(url);
  if (!(urls instanceof Object) || !Object.values(urls).every(isUrl))
    throw new FileError(`${file} is damaged: ${remedy}`);
  const packed = typeof proposal === 'string' ? fromBase64(proposal) : undefined;
  return { urls, proposal: packed && unpackProposal(packed) };
}

/** It is compressed, because it travels in a certificate, and terms repeat most bytes for each channel. */
export function packProposal({ terms, approvals }: ShownProposal): Uint8Array {
  const parts = [
    terms,
    ...approvals.flatMap(({ key, signature }) => [Buffer.from(key), signature]),
  ];
  return deflateRawSync(Buffer.concat(parts.map((part) => encodeElement(tags.octetString, part))));
}

/** Undefined if it is malformed or too large. */
export function unpackProposal(packed: Uint8Array): ShownProposal | undefined {
  const bytes = attempt(() => inflateRawSync(packed, { maxOutputLength: shownBytesMax }));
  const reader = bytes && new DerReader(bytes);
  const terms = reader?.read(tags.octetString);
  let count = 0;
  const approvals = reader?.readAll(() => {
    const [key, signature] = [reader.read(tags.octetString), reader.read(tags.octetString)];
    if (++count > approvalsMax || key === undefined || key.length > keyBytesMax) return undefined;
    return signature && { key: Buffer.from(key).toString(), signature };
  });
  return terms && approvals && { terms, approvals };
}
