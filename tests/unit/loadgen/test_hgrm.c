/*
 * test_hgrm.c - percentiles in the text format of HdrHistogram.
 */
#include <check.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "loadgen/load/hgrm.h"
#include "tests/common/suite.h"

static struct hist h;

static char *
text_of(void)
{
	char *text = NULL;
	size_t len;
	FILE *f = open_memstream(&text, &len);

	ck_assert_ptr_nonnull(f);
	hgrm_write(f, &h);
	(void)fclose(f);
	return text;
}

START_TEST(test_text_has_the_format_of_hdrhistogram)
{
	static const char head[] =
	    "       Value     Percentile TotalCount 1/(1-Percentile)\n\n"
	    "       7.000 0.000000000000          2           1.00\n"
	    "       7.000 1.000000000000          2\n"
	    "#[Mean    =        7.000, StdDeviation   = ";
	static const char tail[] =
	    "]\n#[Max     =        7.000, Total count    =            2]\n"
	    "#[Buckets =           33, SubBuckets     =          256]\n";
	char *text;

	hist_reset(&h);
	hist_add(&h, 7000000);
	hist_add(&h, 7000000);
	text = text_of();
	ck_assert_int_eq(strncmp(text, head, sizeof(head) - 1), 0);
	ck_assert_str_eq(text + strlen(text) - (sizeof(tail) - 1), tail);
	free(text);
}
END_TEST

/* The plotter reads lines of four numbers without a '#'. */
START_TEST(test_lines_contain_the_quantiles)
{
	static const double shares[] = {0, 0.1, 0.2, 0.3, 0.4, 0.5, 0.55, 0.6,
	    0.65, 0.7, 0.75, 0.775, 0.8, 0.825, 0.85, 0.875, 0.8875};
	double ms, share, inverse, last_ms = 0, want;
	unsigned lines = 0;
	char *text, *line, *rest, more;
	uint64_t count, last = 0;

	hist_reset(&h);
	for (uint64_t i = 1; i <= 100000; i++)
		hist_add(&h, i * 1000);
	text = text_of();
	for (line = strtok_r(text, "\n", &rest); line != NULL;
	     line = strtok_r(NULL, "\n", &rest)) {
		if (sscanf(line, "%lf %lf %lu %lf %c", &ms, &share, &count,
			&inverse, &more) != 4)
			continue;
		if (lines < sizeof(shares) / sizeof(shares[0]))
			ck_assert(fabs(share - shares[lines]) < 1e-9);
		want = (double)hist_quantile(&h, share) / 1e6;
		ck_assert(fabs(ms - want) <= want / 100 + 0.001);
		ck_assert(fabs(inverse - 1 / (1 - share)) < 0.01);
		ck_assert(ms >= last_ms && count >= last);
		ck_assert((double)count >= share * 100000);
		last = count;
		last_ms = ms;
		lines++;
	}
	free(text);
	ck_assert_uint_ge(lines, 5 * 8);
	ck_assert_uint_eq(last, 100000);
}
END_TEST

START_TEST(test_empty_histogram_prints_no_values)
{
	char *text;

	hist_reset(&h);
	text = text_of();
	ck_assert_ptr_null(strstr(text, "nan"));
	ck_assert_ptr_nonnull(strstr(text, "Total count    =            0]"));
	free(text);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("hgrm");
	TCase *tc = tcase_create("hgrm");

	tcase_add_test(tc, test_text_has_the_format_of_hdrhistogram);
	tcase_add_test(tc, test_lines_contain_the_quantiles);
	tcase_add_test(tc, test_empty_histogram_prints_no_values);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
