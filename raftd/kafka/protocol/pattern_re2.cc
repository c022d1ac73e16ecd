/*
 * pattern_re2.cc - implement pattern.h with RE2, which has no interface for C.
 *
 * NOTE: use no std::string and no exceptions here.  With them, GCC 16 calls
 * functions that the libstdc++ of Debian 12 lacks.
 */
extern "C" {
#include "raftd/kafka/protocol/pattern.h"
}

#include <cstdio>
#include <re2/re2.h>

using re2::StringPiece;

constexpr int MEMORY_MAX = 256 << 10; /* for the instructions and the cache */
constexpr int INSTRUCTIONS_MAX = 10000;
/* Those limits apply only after RE2 has expanded all classes and counts. */
constexpr size_t WEIGHT_MAX = 3 * PATTERN_LEN_MAX, CLASS_WEIGHT = 256;
constexpr size_t STEPS_PER_WEIGHT = 100;

struct pattern {
	RE2 compiled;
	size_t weight;
};

/* Estimate the parser's work: bytes, Unicode classes and repeat counts. */
static size_t
weigh(StringPiece text)
{
	static const RE2 costly(
	    R"(\\[pP]()|\\x\{|\\.|\{(?:\d+,)?(\d{1,4}))", RE2::Latin1);
	size_t weight = text.size();
	StringPiece is_class, digits;
	unsigned count;

	while (RE2::FindAndConsume(&text, costly, &is_class, &digits))
		if (is_class.data() != nullptr)
			weight += CLASS_WEIGHT;
		else if (RE2::Arg(&count).Parse(digits.data(), digits.size()))
			weight += count;
	return weight;
}

/*
 * Rewrite the extensions of PCRE2 that RE2 can express: named groups, comments,
 * \Z and a leading (?x).  The result is no longer than the text.
 */
static StringPiece
translate(StringPiece text, char out[PATTERN_LEN_MAX])
{
	static const RE2 token(
	    R"((?s)(\(\?(?:P?<\w+>|'\w+'))|(\(\?#[^)]*\)?)|)"
	    R"((\\Q.*?(?:\\E|$)|\[\^?\]?(?:\[:\^?\w+:\]|\\.|[^]])*|)"
	    R"([\w|.-]+|\\?.))",
	    RE2::Latin1);
	static const RE2 flag(R"(\(\?x\))"), blank(R"(\s+|#.*)", RE2::Latin1);
	const bool skips_blanks = RE2::Consume(&text, flag);
	StringPiece group, comment, kept;
	size_t len = 0;

	while (!text.empty()) {
		if (skips_blanks && RE2::Consume(&text, blank))
			continue;
		(void)RE2::Consume(&text, token, &group, &comment, &kept);
		if (!group.empty())
			kept = "(?:";
		else if (!comment.empty() && comment.end()[-1] != ')')
			kept = comment;
		else if (kept == "\\Z")
			kept = "\\z";
		len += kept.copy(out + len, PATTERN_LEN_MAX - len);
	}
	return {out, len};
}

struct pattern *
pattern_new(const void *data, size_t len, enum pattern_names names,
    char why[PATTERN_WHY_MAX])
{
	static const RE2 beyond_ascii(
	    R"([^\0-\x7f]|\\x\{|\\[4-7])", RE2::Latin1);
	StringPiece text(static_cast<const char *>(data), len);
	RE2::Options options(RE2::Quiet);
	char plain[PATTERN_LEN_MAX];
	struct pattern *p = nullptr;
	size_t weight = SIZE_MAX;

	if (len <= PATTERN_LEN_MAX) {
		text = translate(text, plain);
		weight = weigh(text);
	}
	options.set_max_mem(MEMORY_MAX);
	options.set_never_capture(true);
	if (weight <= WEIGHT_MAX) {
		if (names == PATTERN_ASCII &&
		    !RE2::PartialMatch(text, beyond_ascii))
			options.set_encoding(RE2::Options::EncodingLatin1);
		p = new pattern{{text, options}, weight};
		if (p->compiled.ok() &&
		    p->compiled.ProgramSize() <= INSTRUCTIONS_MAX)
			return p;
	}
	if (p == nullptr || p->compiled.ok() ||
	    p->compiled.error_code() == RE2::ErrorPatternTooLarge)
		(void)snprintf(why, PATTERN_WHY_MAX,
		    "the pattern has more than %d bytes, or too many counted "
		    "repetitions and Unicode classes",
		    PATTERN_LEN_MAX);
	else
		(void)snprintf(why, PATTERN_WHY_MAX,
		    "the pattern must have the syntax of RE2, without "
		    "lookarounds and backreferences: %.80s",
		    p->compiled.error().c_str());
	delete p;
	return nullptr;
}

void
pattern_free(struct pattern *p)
{
	delete p;
}

bool
pattern_matches(const struct pattern *p, const void *name, size_t len)
{
	return RE2::FullMatch(
	    StringPiece(static_cast<const char *>(name), len), p->compiled);
}

size_t
pattern_match_steps(const struct pattern *p, size_t name_len)
{
	return (name_len + 1) * p->compiled.ProgramSize();
}

size_t
pattern_compile_steps(const struct pattern *p)
{
	return (p->weight + p->compiled.ProgramSize()) * STEPS_PER_WEIGHT;
}
