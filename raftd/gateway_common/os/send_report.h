/*
 * send_report.h - report the fixed tables, the users, the refused connections
 * and the lag of a gateway to its raftd.
 *
 * The report uses the control channel, which works even if raftd accepts no
 * more clients.  raftd/server/children/start_gateways.h has the format.
 */
#ifndef RAFTD_GATEWAY_COMMON_OS_SEND_REPORT_H
#define RAFTD_GATEWAY_COMMON_OS_SEND_REPORT_H

#include "raftd/gateway_common/process.h"

struct report_sender {
	struct timer timer;
	int channel;
	struct mp_buf sent; /* the last report that the channel has taken */
};

/*
 * Check once a second, and send the report if it has changed.  Return false if
 * out of memory.
 */
bool report_sender_start(struct report_sender *, struct process *, int channel);
void report_sender_stop(struct report_sender *);

#endif
