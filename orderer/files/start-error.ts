/**
 * Explains errors of the system that end the start of an orderer, and that no further start would
 * mend. Their own messages name neither the cause nor the remedy.
 */
import { accessSync, constants, existsSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { FileError } from './stored-file.ts';

/** The folders in which an orderer creates files long after its start. */
const growingFolders = ['journal', 'ledger/blocks', 'ledger/database', 'ledger/index'];

/** Throws the error of the system now, that would otherwise end the orderer at its next segment. */
export function checkFoldersWritable(home: string): void {
  for (const folder of growingFolders.map((name) => join(home, name)))
    if (existsSync(folder)) accessSync(folder, constants.W_OK);
}

/** A FileError if the error, or one of its causes, is of such a kind; else the error itself. */
export function explainStartError(error: unknown, home: string): unknown {
  if (error instanceof FileError) return error;
  for (let cause = error; cause instanceof Error; cause = cause.cause) {
    const explanation = explain(cause, home);
    if (explanation !== undefined) return new FileError(explanation);
  }
  return error;
}

function explain(error: NodeJS.ErrnoException, home: string): string | undefined {
  const { code, message, syscall } = error;
  if (code === 'EFOREIGNJOURNAL')
    return `${message}: correct id and genesis in orderer.json, or start the orderer in its own folder. If both are right, move the journal away`;
  if (syscall === 'listen')
    return code === 'EACCES'
      ? `${message}: this user may not use that port; set a port from 1024 on`
      : undefined;
  // LevelDB reports the path and the cause only in its message.
  const levelPath = /IO error: (?:lock )?(.*): Permission denied$/.exec(message)?.[1];
  const path = error.path ?? levelPath;
  if (path === undefined) return undefined;
  if (code === 'EROFS')
    return `${path} is on a file system that is read-only: mount it for writing`;
  if (code === 'EISDIR') return `${path} is a folder, not a file: remove it`;
  if (code === 'ENOTDIR' || code === 'EEXIST')
    return `${findExisting(path)} is a file where the orderer needs a folder: remove it`;
  const isDenied = code === 'EACCES' || code === 'EPERM' || levelPath !== undefined;
  return isDenied ? describeDenial(findExisting(path), home) : undefined;
}

/** The path, or the folder in which it could not be created. */
function findExisting(path: string): string {
  return existsSync(path) || dirname(path) === path ? path : findExisting(dirname(path));
}

function describeDenial(path: string, home: string): string {
  const [user, { uid: owner, mode }] = [process.geteuid?.(), statSync(path)];
  const denial = `user ${user}, which runs the orderer, may not use ${path}`;
  if (owner === user)
    return `${denial}, whose mode is ${(mode & 0o777).toString(8)}: run \`chmod -R u+rwX ${home}\``;
  const ownerName = owner === 0 ? 'root' : `user ${owner}`;
  return `${denial}, which belongs to ${ownerName}: run \`chown -R ${user} ${home}\``;
}
