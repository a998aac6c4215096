/** The input cannot be imported. The message is for the user. */
export class ImportError extends Error {
  override readonly name = 'ImportError';
}

/** As ZooKeeper prints it. */
export const formatZxid = (zxid: number): string => `0x${zxid.toString(16)}`;
