/*
 * run_survey.h - run a survey of readers with blocking calls.
 */
#ifndef RAFTCTL_COMMAND_READERS_RUN_SURVEY_H
#define RAFTCTL_COMMAND_READERS_RUN_SURVEY_H

#include "raftctl/lib/kafka/topic_calls.h"
#include "raftctl/lib/lag/lag_survey.h"

#define AGE_TEXT_MAX 48

/*
 * Survey the readers of one home, and set now_ms if it is 0.  Continue after
 * errors, and report the last one as topic_calls.h does.  A server of version
 * 1.16 causes WIRE_METHOD.
 */
enum wire_status run_survey(
    struct topic_cluster *, struct lag_survey *, struct topic_group *home);
/* Write a duration with its two largest units, such as "3h12m". */
const char *age_text(uint64_t ms, char text[AGE_TEXT_MAX]);

#endif
