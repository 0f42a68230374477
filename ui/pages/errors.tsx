import { periods, shownPeriod } from '../data/periods.ts';
import { filtersIn, pairsIn, place } from '../data/place.ts';
import { failedStates, useStats } from '../data/stats.ts';
import { Empty, Heading, Loaded } from '../parts/basics.tsx';
import { Causes } from '../parts/causes.tsx';
import { Filters, PeriodSwitch } from '../parts/filters.tsx';
import { StatsNotes } from '../parts/trends.tsx';

const filterNames = ['queue', 'type', 'agent', 'batch', 'label', 'correlation', 'prefix'];
/** The most that a node names. The first page needs only its usual number. */
const allCauses = 10_000;

export function Errors() {
  const last = shownPeriod();
  const filter = filtersIn(filterNames);
  const { search, cursor } = place.value.query;
  const maxCauses = (search ?? cursor) === undefined ? undefined : allCauses;
  const read = useStats({ ...filter, label: pairsIn(filter['label']), state: failedStates }, last, maxCauses);
  return (
    <>
      <Heading title="Errors" lead="Tasks that have no attempt or no time left, and were neither retried nor dismissed.">
        <PeriodSwitch shown={last} />
      </Heading>
      <Filters names={['search', ...filterNames]} />
      <Loaded read={read}>
        {(stats) => (
          <>
            <StatsNotes stats={stats} />
            <Causes stats={stats} filter={{ ...filter, last }} most="all" />
            {stats.causes.length === 0 && (
              <section class="card">
                <Empty title={`No failures in the last ${periods.get(last)?.words}`} />
              </section>
            )}
          </>
        )}
      </Loaded>
    </>
  );
}
