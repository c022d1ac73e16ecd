/*
 * change_users.h - root, which changes the table of users through the gateway.
 */
#ifndef TESTS_SIM_GATEWAYS_RIGHTS_CHANGE_USERS_H
#define TESTS_SIM_GATEWAYS_RIGHTS_CHANGE_USERS_H

#include "tests/sim/gateways/tasks.h"

/* The function of root's task.  `rights` is the struct rights. */
void change_users(struct task *, void *rights);

#endif
