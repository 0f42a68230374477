import { followOrders } from '../../daemon/bench/job-orders.ts';
import { openBareQueue } from './bare-queue.ts';

followOrders(openBareQueue);
