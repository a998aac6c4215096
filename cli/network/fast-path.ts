/** The channel setting `fastPath` in new channels. */

/** True if new networks and channels have the fast path, unless `--fast-path` says otherwise. */
export const isFastPathDefault = true;
