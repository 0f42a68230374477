import { expect } from 'chai';
import * as api from '../src/index.ts';

describe('public API', () => {
  it('has these names and no others', () => {
    expect(Object.keys(api).toSorted()).to.deep.equal([
      'FatalTaskError',
      'GossipHost',
      'InvariantError',
      'LatestFile',
      'Node',
      'QuorateClient',
      'QuorateError',
      'SnapshotFileError',
      'Worker',
      'answerStarting',
      'createClient',
      'createClientToken',
      'createIdentity',
      'createWorker',
      'deedsOf',
      'foundStore',
      'guardsMembership',
      'honestPart',
      'inspectSnapshot',
      'isAnswerTo',
      'isDefinite',
      'isMount',
      'isName',
      'isPeerId',
      'joinRequest',
      'loadIdentity',
      'loadSnapshot',
      'lockDirectory',
      'newestStateVersion',
      'nodeId',
      'pinOf',
      'readJoinToken',
      'readStoredLog',
      'startApi',
      'startLogCheck',
      'startNode',
      'syncPath',
      'version',
      'writeDurably',
    ]);
  });
});
