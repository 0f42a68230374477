import { drawLogs, type LogRow, logsStyle } from '../../sim/picture/logs.ts';
import { Card } from './basics.tsx';
import { addPictureStyle, Legend, Picture } from './picture.tsx';

addPictureStyle(logsStyle);

const signs = {
  running: 'committed; the number and the colour are its term',
  unknown: 'uncommitted',
  differs: 'the logs differ',
  replaced: 'has replaced an uncommitted entry',
  other: 'compacted',
};

/** The Raft logs of all nodes, for the Cluster page and the simulator's page. */
export const Logs = ({ rows }: { readonly rows: readonly LogRow[] }) => (
  <Card title="Raft logs" aside="a box for each index">
    <Picture draw={(width) => drawLogs(rows, width)} />
    <Legend signs={signs} />
  </Card>
);
