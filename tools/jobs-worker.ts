import { followOrders } from '../daemon/commands/bench/job-orders.ts';
import { openBareQueue } from './bare-queue.ts';

followOrders(openBareQueue);
