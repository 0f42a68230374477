import { followPath, type TaskUpdate, updatesIn } from '../../../src/client/calls/follow.ts';
import { cellOfKey } from '../../../src/core/cell.ts';
import { counted } from '../../../src/core/text.ts';
import { askedCell } from '../../cli/cells.ts';
import { visible } from '../../cli/output.ts';
import type { Session } from '../../cli/session.ts';

/** `task watch ID`: prints the updates of a task and its descendants, until the task ends. */
export async function watchFamily(id: string, { http, printer, settings }: Session): Promise<void> {
  const asked = await askedCell({ http });
  const own = asked === undefined ? http : await http.inCell(cellOfKey(id, asked));
  /** By task, the beginning of a line of output whose end has not come yet. */
  const unfinished = new Map<string, string>();
  const linesOf = (update: TaskUpdate): readonly string[] => {
    const begun = unfinished.get(update.task) ?? '';
    if (update.kind === 'progress') return [newsOf(update)];
    unfinished.delete(update.task);
    if (update.kind !== 'output') return [...(begun === '' ? [] : [`| ${begun}`]), newsOf(update)];
    const lines = `${begun}${update.text}`.split(/\r?\n/);
    unfinished.set(update.task, lines.pop() ?? '');
    return lines.map((line) => `| ${line}`);
  };
  for await (const update of updatesIn(own.follow(followPath(id), { consistency: settings.consistency }))) {
    if (printer.format !== 'table') printer.event(update, () => '');
    else for (const line of linesOf(update)) printer.line(`${printer.colors.bold(labelOf(update))}  ${visible(line, '\t')}`);
  }
}

/** The children of one spawn share its name, so the end of the id tells them apart. */
const labelOf = ({ task, type, name }: TaskUpdate): string => visible(name === undefined ? type : `${name} (${task.slice(-8)})`);

function newsOf(update: Exclude<TaskUpdate, { readonly kind: 'output' }>): string {
  if (update.kind === 'progress') return `progress ${update.progress}${update.note === undefined ? '' : `: ${update.note}`}`;
  if (update.kind === 'gap')
    return update.bytes === undefined ? '-- output may be missing' : `-- ${counted(update.bytes, 'byte is', 'bytes are')} not kept`;
  const { state, agent, reason } = update;
  return `${state}${agent === undefined ? '' : ` at ${agent}`}${reason === undefined ? '' : ` (${reason})`}`;
}
