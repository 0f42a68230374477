import { periods, shownPeriod } from '../data/periods.ts';
import { linkToTasks } from '../data/place.ts';
import type { Filter } from '../data/search.ts';
import { useTrend } from '../data/stats.ts';
import { sentence } from '../words.ts';
import { Card, Empty, Heading } from './basics.tsx';
import { Causes } from './causes.tsx';
import { PeriodSwitch } from './filters.tsx';
import { TaskTable } from './task-table.tsx';
import { Trends } from './trends.tsx';

/** The page of a name that the node doesn't know. An agent, queue or schedule may have had it, and left tasks. */
export const Unknown = ({
  name,
  why,
  back,
  filter,
}: {
  readonly name: string;
  readonly why: string;
  readonly back: string;
  readonly filter: Filter;
}) => (
  <>
    <Heading title={name} back={back} />
    <section class="card">
      <Empty title={sentence(why)}>
        <a href={linkToTasks(filter)}>Search for earlier tasks with this name</a>
      </Empty>
    </section>
  </>
);

/** The charts, errors and tasks of a queue or a schedule. */
export function Activity({ filter, usualPeriod }: { readonly filter: Filter; readonly usualPeriod?: string }) {
  const last = shownPeriod(usualPeriod);
  const read = useTrend(filter, last);
  return (
    <>
      <div class="heading">
        <h2>The last {periods.get(last)?.words}</h2>
        <PeriodSwitch shown={last} />
      </div>
      <Trends read={read} />
      <Causes stats={read.data} filter={{ ...filter, last }} />
      <Card title="Tasks" aside={<a href={linkToTasks(filter)}>Search them</a>}>
        <TaskTable filter={filter} />
      </Card>
    </>
  );
}
