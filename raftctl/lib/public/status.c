/*
 * status.c - the statuses of libraftkit, and the text for raftkit_error().
 */
#include "raftctl/lib/public/status.h"

#include <errno.h>
#include <unistd.h>

static _Thread_local char last_error[WIRE_ERROR_TEXT_MAX];

const char *
raftkit_error(void)
{
	return last_error;
}

int
status_set(int status, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(last_error, sizeof(last_error), fmt, ap);
	va_end(ap);
	return status;
}

void
status_save(struct saved_status *s, int status)
{
	s->status = status;
	if (status != RAFTKIT_OK)
		memcpy(s->text, last_error, sizeof(s->text));
}

int
status_restore(const struct saved_status *s)
{
	return status_set(s->status, "%s", s->text);
}

int
status_of_error(const struct wire_error *e, bool is_write)
{
	(void)wire_error_text(e, last_error);
	switch (e->status) {
	case WIRE_ABSENT:
	case WIRE_CONDITION:
		return RAFTKIT_NO;
	case WIRE_UNKNOWN:
	case WIRE_SESSION:
		return is_write ? RAFTKIT_UNKNOWN : RAFTKIT_UNAVAILABLE;
	case WIRE_TIMEOUT:
		return is_write ? RAFTKIT_UNKNOWN : RAFTKIT_TIMEOUT;
	case WIRE_BUG:
		return is_write ? RAFTKIT_UNKNOWN : RAFTKIT_FAILED;
	case WIRE_USAGE:
	case WIRE_TOO_LARGE:
	case WIRE_DATA:
	case WIRE_METHOD:
		return RAFTKIT_INVALID;
	case WIRE_DENIED:
		return RAFTKIT_DENIED;
	case WIRE_COMPACTED:
		return RAFTKIT_COMPACTED;
	default:
		return wire_status_info(e->status)->retry ? RAFTKIT_UNAVAILABLE
							  : RAFTKIT_FAILED;
	}
}

int
status_of_errno(int error, const struct errtext *et)
{
	if (error == -ENOMEM)
		return status_no_memory();
	if (error == -EMFILE || error == -ENFILE)
		return status_set(RAFTKIT_FAILED, "%s", et->text);
	return status_set(
	    error == -EHOSTUNREACH ? RAFTKIT_UNAVAILABLE : RAFTKIT_INVALID,
	    "%s", et->text);
}

int
status_of_response(int error, bool is_write)
{
	return status_set(is_write ? RAFTKIT_UNKNOWN : RAFTKIT_FAILED,
	    "cannot read the response: %s",
	    error == -ENOMEM ? "out of memory" : "it is malformed");
}

int
status_no_memory(void)
{
	return status_set(RAFTKIT_FAILED, "out of memory");
}

int
status_no_descriptor(void)
{
	return status_set(RAFTKIT_FAILED, "cannot create a descriptor: %m");
}

int
status_cancelled(void)
{
	return status_set(RAFTKIT_CANCELLED, "the wait was cancelled");
}

int
status_null_argument(void)
{
	return status_set(RAFTKIT_INVALID, "a required argument is NULL");
}

int
status_check_value(const void *value, size_t len)
{
	if (status_lacks_bytes(value, len))
		return status_null_argument();
	if (len > WIRE_VALUE_LEN_MAX)
		return status_set(RAFTKIT_INVALID,
		    "the value is too long: %zu bytes, limit %u", len,
		    WIRE_VALUE_LEN_MAX);
	return RAFTKIT_OK;
}

int
status_check_process(pid_t creator)
{
	if (creator == getpid())
		return RAFTKIT_OK;
	return status_set(RAFTKIT_INVALID,
	    "the handle belongs to another process: create a "
	    "new one after fork");
}
