/*
 * suite.c - run the suite of a unit test.
 */
#include "tests/common/suite.h"

#include <stdlib.h>

#define MARKS_EXACT 1000

/* After a crash, libcheck reports the last position that was recorded. */
void
mark_some_points(const char *file, int line)
{
	static _Thread_local unsigned long count;

	if (++count <= MARKS_EXACT || count % MARKS_EXACT == 0)
		(_mark_point)(file, line);
}

int
run_suite(Suite *s)
{
	SRunner *r = srunner_create(s);
	int failed;

	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
