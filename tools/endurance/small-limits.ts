import { ReleaseCopy } from '../../test/support/processes/release-copy.ts';

/**
 * A copy of this release whose history is short. With the true limits, what a node keeps grows for up to six hours, and
 * hides a leak. With these it is full after ten minutes.
 */
export function withSmallLimits(): ReleaseCopy {
  const release = new ReleaseCopy();
  release.edit(
    'dist/src/tasks/limits.js',
    ['retentionMs: 7 * 86_400_000', 'retentionMs: 180_000'],
    ['maxPurgedIds: 100_000', 'maxPurgedIds: 500'],
    ['maxSessions: 10_000', 'maxSessions: 500'],
    ['maxResults: 250_000', 'maxResults: 10_000'],
    ['maxIdempotencyKeys: 100_000', 'maxIdempotencyKeys: 5_000'],
  );
  release.edit('dist/src/replica/audit/trail.js', ['maxKeptBytes = 32 * 1024 * 1024', 'maxKeptBytes = 1024 * 1024']);
  release.edit('dist/src/voting/certificate-quota.js', ['maxBytes = 64 * 1024 * 1024', 'maxBytes = 256 * 1024']);
  release.edit('dist/src/voting/voting.js', ['rememberedSignatures = 16_384', 'rememberedSignatures = 1024']);
  return release;
}
