/*
 * suite.h - run the suite of a unit test.
 */
#ifndef TESTS_COMMON_SUITE_H
#define TESTS_COMMON_SUITE_H

#include <check.h>

/*
 * For each assertion that holds, libcheck writes the source position to a file.
 * These writes dominate a test with millions of assertions, so record only some
 * positions.  A failed assertion always reports its own position.
 */
void mark_some_points(const char *file, int line);
#define _mark_point(file, line) mark_some_points(file, line)

/* Run all tests, free the suite, and return the exit status of the program. */
int run_suite(Suite *);

#endif
