/*
 * import_changes.c - count and print the keys that `import` adds, changes and
 * deletes.
 */
#include "raftctl/command/keys/bulk/import_changes.h"

#include <stdio.h>
#include <unistd.h>

#include "raftctl/lib/program/output/progress_meter.h"

static const char *const action_names[] = {[IMPORT_ADD] = "add",
    [IMPORT_CHANGE] = "change",
    [IMPORT_DELETE] = "delete"};

static const struct output_column columns[] = {
    {"ACTION", "action"},
    {"KEY", "key"},
    {"KEY_B64", "key_b64"},
    {"KEY_HEX", "key_hex"},
    {0},
};

void
import_changes_begin(struct cli *cli, struct import_changes *c)
{
	output_begin(&c->table, cli->format, columns);
}

/* Print a message, with the key's control characters as escape sequences. */
static void
print_planned(enum import_action action, struct mp_span key)
{
	char text[4 * WIRE_KEY_LEN_MAX + 1];
	size_t len = 0;

	for (size_t i = 0; i < key.len && i < WIRE_KEY_LEN_MAX; i++)
		if (key.p[i] < 0x20 || key.p[i] == 0x7f)
			len += (size_t)snprintf(text + len, sizeof(text) - len,
			    "\\x%02x", key.p[i]);
		else
			text[len++] = (char)key.p[i];
	output_message("would %s '%.*s'", action_names[action], (int)len, text);
}

static void
print_record(struct cli *cli, struct import_changes *c,
    enum import_action action, struct mp_span key)
{
	struct mp_buf b = {};

	mp_put_map(&b, 2);
	mp_put_kv_str(&b, "action", action_names[action]);
	mp_put_kv_bin(&b, "key", key.p, key.len);
	cli_add_record(cli, &c->table, mp_span(b.data, b.len));
	mp_buf_release(&b);
}

void
import_changes_add(struct cli *cli, struct import_changes *c,
    enum import_action action, struct mp_span key)
{
	c->count[action]++;
	if (action == IMPORT_KEEP)
		return;
	if (c->prints_records) {
		meter_hide();
		print_record(cli, c, action, key);
	} else if (c->dry_run && !cli_wants_record(cli)) {
		meter_hide();
		print_planned(action, key);
		/* Scripts read the keys to be deleted from standard output. */
		if (action == IMPORT_DELETE && !isatty(STDOUT_FILENO)) {
			output_bytes(key.p, key.len);
			output_bytes("\n", 1);
		}
	}
}

void
import_changes_end(struct import_changes *c)
{
	meter_hide();
	output_end(&c->table);
}

void
import_begin_txn(const struct import_changes *c, struct mp_buf *b,
    struct mp_span key, uint32_t count)
{
	mp_put_array(b, 2);
	mp_put_map(b, 1 + c->dry_run);
	if (c->dry_run) {
		mp_put_str(b, "if");
		mp_put_array(b, 1);
		mp_put_map(b, 3);
		mp_put_kv_bin(b, "key", key.p, key.len);
		mp_put_kv_str(b, "op", "<");
		mp_put_kv_u64(b, "version", 0);
	}
	mp_put_str(b, "then");
	mp_put_array(b, count);
}

/*
 * Return true if the client has no right to write any key.  A server checks
 * this right for a new lease before it refuses the duration 0.
 */
static bool
may_only_read(struct cli *cli)
{
	struct client_answer a;
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_u64(&b, 0);
	mp_put_map(&b, 0);
	(void)cli_try_call(cli, "lease.grant", &b, CLIENT_READ, UINT32_MAX, &a);
	mp_buf_release(&b);
	mp_buf_release(&a.result);
	return a.status == WIRE_DENIED;
}

unsigned
import_send_round(
    struct cli *cli, struct import_changes *c, struct write_round *r)
{
	if (!c->is_reader) {
		const unsigned n = round_send(cli, r);

		if (r->write[n - 1].answer.status != WIRE_DENIED ||
		    !c->dry_run || !may_only_read(cli))
			return n;
		c->is_reader = true;
		meter_hide();
		fprintf(stderr, "raftctl: you have no right to write, so the "
				"server's limits are not checked\n");
	}
	r->write[0].answer.status = WIRE_OK;
	return 1;
}
