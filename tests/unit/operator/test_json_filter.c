/*
 * test_json_filter.c - dropping members from a JSON text while it arrives.
 */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/operator/api/json_filter.h"
#include "tests/common/suite.h"

#define MALLOC_BYTES 16 /* overhead of each allocation */

static const char *const paths[] = {"a.b", "c", "list.item.x/y.z", NULL};
static size_t allocated;

static struct json_filter
make_filter(bool keeps_paths, size_t memory_max)
{
	return (struct json_filter){.paths = paths,
	    .keeps_paths = keeps_paths,
	    .memory_max = memory_max};
}

/* Add text that has ' in place of ", in pieces of at most `step` bytes. */
static void
add(struct json_filter *f, const char *text, size_t step)
{
	const size_t len = strlen(text);
	char copy[256];

	ck_assert_uint_lt(len, sizeof(copy));
	for (size_t i = 0; i < len; i++)
		copy[i] = (char)(text[i] == '\'' ? '"' : text[i]);
	for (size_t i = 0; i < len; i += step)
		json_filter_add(f, copy + i, len - i < step ? len - i : step);
}

static void
repeat(struct json_filter *f, const char *text, int count)
{
	for (int i = 0; i < count; i++)
		add(f, text, 256);
}

static void
expect(struct json_filter *f, const char *wanted)
{
	ck_assert(!f->is_full);
	for (size_t i = 0; i < f->text.len; i++)
		if (f->text.data[i] == '"')
			f->text.data[i] = '\'';
	mp_put_raw(&f->text, "", 1);
	ck_assert_str_eq((const char *)f->text.data, wanted);
	mp_buf_release(&f->text);
}

static const struct {
	const char *text, *kept, *rest;
} cases[] = {
    {"{}", "{}", "{}"},
    {"{'c': 1, 'd': 2}", "{'c':1}", "{'d':2}"},
    {"{'d': 1,\n 'e': [1, {}], 'c': [{'d': ' '}, 2], 'f': 3}",
	"{'c':[{'d':' '},2]}", "{'d':1,'e':[1,{}],'f':3}"},
    {"{'a': {'b': {'c': 1}, 'bb': 2, 'c': 3}, 'b': 4, 'cc': 5}",
	"{'a':{'b':{'c':1}}}", "{'a':{'bb':2,'c':3},'b':4,'cc':5}"},
    {"{'a': [{'b': 1, 'x': 2}, {'x': 3, 'b': 4}, [{'b': 5}], 6], 'c': 7}",
	"{'a':[{'b':1},{'b':4},[{'b':5}],6],'c':7}",
	"{'a':[{'x':2},{'x':3},[{}],6]}"},
    {"{'d': '\\', }:[\\\\', 'c': '{,\\\\\\'', '': {'c': 1}}",
	"{'c':'{,\\\\\\''}", "{'d':'\\', }:[\\\\','':{'c':1}}"},
    {"{'list': {'item': {'x/y.z': 1, 'x/y.zz': 2}}}",
	"{'list':{'item':{'x/y.z':1}}}", "{'list':{'item':{'x/y.zz':2}}}"},
    {"{'a': null, 'c': 12345678901234567890}",
	"{'a':null,'c':12345678901234567890}", "{'a':null}"},
};

START_TEST(test_members_are_kept_or_dropped_however_the_text_arrives)
{
	for (size_t step = 1; step <= 64; step *= 4) {
		struct json_filter keeps = make_filter(true, 9999);
		struct json_filter drops = make_filter(false, 9999);

		add(&keeps, cases[_i].text, step);
		expect(&keeps, cases[_i].kept);
		add(&drops, cases[_i].text, step);
		expect(&drops, cases[_i].rest);
	}
}
END_TEST

START_TEST(test_dropped_members_need_no_memory)
{
	struct json_filter f = make_filter(true, 1000);

	add(&f, "{'deep':", 9);
	repeat(&f, "{'c':[", 10000);
	repeat(&f, "]}", 10000);
	repeat(&f, ",'many':{}", 10000);
	add(&f, ",'c':1}", 9);
	expect(&f, "{'c':1}");
}
END_TEST

START_TEST(test_text_stops_growing_at_the_limit)
{
	struct json_filter f = make_filter(true, 1000);

	add(&f, "{'", 9);
	repeat(&f, "a long key", 10000);
	ck_assert(f.is_full);
	ck_assert_uint_le(f.text.len, 1000);
	mp_buf_release(&f.text);
}
END_TEST

START_TEST(test_broken_text_stays_within_the_buffers)
{
	static const char bytes[] = "{}[],:''\\a.bc";
	uint32_t random = 1;

	for (int round = 0; round < 300; round++) {
		struct json_filter f = make_filter(round % 2, 99999);

		repeat(&f, "{'a':[", round % 5);
		repeat(&f, "[", round % 20);
		for (size_t i = 1; i <= 200; i++) {
			random = random * 1103515245 + 12345;
			add(&f,
			    (char[]){
				bytes[(random >> 16) % (sizeof(bytes) - 1)],
				'\0'},
			    1);
			ck_assert_uint_le(f.string_at, f.text.len);
			ck_assert_uint_lt(f.path_len, sizeof(f.path));
		}
		mp_buf_release(&f.text);
	}
}
END_TEST

static void *
count_cb(size_t size)
{
	allocated += size + MALLOC_BYTES;
	return malloc(size);
}

static const char *const items[] = {"{},", "[],", "0,", "'',",
    "{'a':{'b':''}},",
    "{'a':0,'b':1,'c':'','d':{},'e':[],'f':0.5,'g':1,'h':1,'i':1},",
    "'a text that is much longer than the others',"};

START_TEST(test_estimate_covers_the_document)
{
	struct json_filter f = make_filter(true, SIZE_MAX);
	json_t *doc;

	add(&f, "{'c':[", 9);
	repeat(&f, items[_i], 1000);
	add(&f, "0]}", 9);
	allocated = f.text.len;
	json_set_alloc_funcs(count_cb, free);
	doc = json_loadb((const char *)f.text.data, f.text.len, 0, NULL);
	json_set_alloc_funcs(malloc, free);
	ck_assert_ptr_nonnull(doc);
	ck_assert_uint_le(allocated, f.memory);
	json_decref(doc);
	mp_buf_release(&f.text);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("json_filter");
	TCase *t = tcase_create("json_filter");

	tcase_add_loop_test(t,
	    test_members_are_kept_or_dropped_however_the_text_arrives, 0,
	    sizeof(cases) / sizeof(cases[0]));
	tcase_add_test(t, test_dropped_members_need_no_memory);
	tcase_add_test(t, test_text_stops_growing_at_the_limit);
	tcase_add_test(t, test_broken_text_stays_within_the_buffers);
	tcase_add_loop_test(t, test_estimate_covers_the_document, 0,
	    sizeof(items) / sizeof(items[0]));
	tcase_set_timeout(t, 60);
	suite_add_tcase(s, t);
	return run_suite(s);
}
