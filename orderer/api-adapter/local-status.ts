/** What an orderer reports about its own files, settings and disk, apart from any channel. */
import type { Warning } from '../../api/port.ts';

export type LocalStatus = {
  /** Of the ledger; undefined if it cannot be read. */
  readonly disk: { readonly freeBytes: number; readonly totalBytes: number } | undefined;
  /** The earliest expiry of the certificates in use; undefined without TLS. */
  readonly certificateExpiresAtMs: number | undefined;
  /** Of the clients in force, in hex; undefined unless `api.access` is `clients`. */
  readonly clientsDigest: string | undefined;
  /** The files that are read again when they change. */
  readonly liveFiles: readonly string[];
  readonly warnings: readonly Warning[];
};
