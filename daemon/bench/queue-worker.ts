import { followOrders } from './job-orders.ts';
import { openQueue } from './job-queues.ts';

followOrders(openQueue);
