# Makefile: build, test and install raftkit.
#
# New source files need no change here.  The C and C++ files of each layer in
# tests/layers.txt form a library, except main.c, which is a program.  A program
# is linked only with the layers that its own layer may use.  In tests/unit and
# tests/fuzz, each test_*.c and fuzz_*.c is a program.  In the other folders of
# tests, each file with a main() is a program, and the other files of the folder
# are linked into it.  A program built from main.c is named after its folder.
#
#	make [CC=clang] [SAN=address,undefined] [LTO=1] [V=1] [WERROR=1] [TARGET]
#
#	all		the programs and libraftkit (the default)
#	deps		install the packages of Debian or Ubuntu for the build,
#			and get GCC 16 if it is missing, see tests/get-gcc
#	deps-check deps-long deps-lint deps-clang deps-deb
#			install the packages for check-all, long, lint, clang
#			or deb.  check, check-all, rights, long, lint and fuzz
#			do this themselves, which needs root or sudo.  For the
#			other tests, run deps-check first
#	check		run the quick tests of every program and subject
#	check-all	run all tests that every change must pass, or with
#			ONLY=TEST... only these
#	long		run the slow tests, and those that need large programs
#			such as etcd, Kubernetes or a browser; many need root
#	rights		run the tests that depend on root or capabilities
#	lint		check the rules for files, code and text
#	format		format the C files with clang-format
#	demo		show how a cluster survives the loss of its leader
#	install uninstall	[DESTDIR= PREFIX=/usr/local LIBDIR=lib]
#			install has its own build with link-time optimization;
#			with LTO= it installs the build of `all`
#	deb		build the packages for Debian in .build/deb
#	static		build a raftctl that needs only glibc, to copy elsewhere
#	unit script crash cli interop cluster	run one layer of the tests
#	fuzz TIME=60	run each fuzzer for 60 seconds
#	sim HOURS=1	simulate whole servers for one hour of simulated time
#	soak TIME=60	search new seeds of the simulator for 60 seconds
#	torture TIME=60 SEED=1	run five servers under load and faults
#	mutants		check that the tests find deliberate mistakes
#	bench		run the main benchmarks, and compare with the last run
#
# CC=clang selects clang 22.  `CC=clang FUZZ=1` is the build that CI uses for
# clang's warnings, the sanitizers and the fuzzers.  CFLAGS=-g keeps the
# variables for a debugger.  Warnings are errors only with WERROR=1, which CI
# and lint set.  The build uses all processors, unless you give -j.
#
# lint and long need Node.js 26, which you must install yourself.  deps-long is
# for Debian 12, and only unpacks servers below .build, see tests/fetch.
# Kubernetes, SeaweedFS and a current librdkafka come from conda-forge, so their
# tests are skipped without micromamba.  tests/README.md describes the tests.
#
# All results are in .build/VARIANT.  The programs of the default variant are
# also in bin/.

CC = gcc
PREFIX = /usr/local
# The folder of libraftkit, below PREFIX.
LIBDIR = lib
DESTDIR =
FUZZ =
# The build for the fuzzers can run all other tests, too.
SAN = $(if $(FUZZ),address$(,)undefined)
# Link-time optimization, only with gcc.  It makes each link slow, so it is the
# default only for an installation that no other goal shares its build with.
LTO = $(if $(filter-out clean deps deps-% install,$(MAKECMDGOALS))$(SAN),,$(filter install,$(MAKECMDGOALS)))
# The second number is the highest feature level, see raftkit-upgrades(7).
# bin/raftlab has a copy.  tests/cli/project/test_version.sh checks both.
VERSION = 1.17.0
# The commit for --version; empty outside a git repository.
ifndef COMMIT
COMMIT := $(shell [ ! -e .git ] || git --no-optional-locks -c safe.directory='*' \
	describe --always --dirty --exclude='*' --abbrev=7 2>/dev/null)
endif
TIME = 60
HOURS = 1
SEED ?= 1
JOBS := $(shell nproc 2>/dev/null || echo 2)

, := ,
HASH := \#
# The oldest compilers that can build raftkit.
GCC_VERSION = 16
CLANG_VERSION = 22
# gcc-16 and clang-22 use the folders of gcc and clang.
VARIANT := $(patsubst gcc-$(GCC_VERSION),gcc,$(patsubst clang-$(CLANG_VERSION),clang,$(notdir $(CC))))
VARIANT := $(VARIANT)$(if $(SAN),-$(subst $(,),-,$(SAN)))$(if $(FUZZ),-fuzz)$(if $(LTO),-lto)
B := .build/$(VARIANT)

# Compile on all processors, unless this make or its caller has -j.  Other goals
# stay in their order, as `make clean all` and `make check lint` need.
ifeq ($(filter-out all tests fuzzers deps install static,$(MAKECMDGOALS)),)
ifeq ($(filter -j%,$(shell echo "$$MAKEFLAGS")),)
MAKEFLAGS += -j$(JOBS)
endif
endif

# NAME = $(call once,NAME,VALUE) finds the value at its first use.  When make
# starts, `make deps all` has not installed the compiler and the libraries yet.
once = $(eval $(1) := $$(2))$($(1))

# Debian's clang can be older than the clang-22 of `make deps-clang`.
ifeq ($(CC),clang)
override CC = $(CLANG)
CLANG = $(call once,CLANG,$(notdir $(or $(shell command -v clang-$(CLANG_VERSION)),clang)))
endif
# The build and the tests prefer the gcc of tests/get-gcc, if there is one.
export PATH := $(CURDIR)/.build/compiler:$(PATH)
# Before make 4.4, $(shell) does not get the exported variables.
SHELL_CC = PATH="$$PWD/.build/compiler:$$PATH" $(CC)
# $(call if_accepted,FLAGS) returns the flags if the compiler knows all of them.
if_accepted = $(shell $(SHELL_CC) $(1) -E -x c /dev/null >/dev/null 2>&1 && echo "$(1)")

# Set $1 and $2 to the compiler's name and version, and succeed if it can build.
IS_CURRENT = set -- $$(printf '%s\n' '$(HASH)ifdef __clang__' 'clang __clang_major__' \
	'$(HASH)else' 'gcc __GNUC__' '$(HASH)endif' | $(SHELL_CC) -E -P -x c - 2>/dev/null); \
	case $$1 in gcc) [ $$2 -ge $(GCC_VERSION) ] ;; \
	clang) [ $$2 -ge $(CLANG_VERSION) ] ;; *) false ;; esac
HAS_CXX = $(SHELL_CC) -E -x c++ /dev/null >/dev/null 2>&1
IS_GCC = $(call once,IS_GCC,$(filter gcc,$(shell $(IS_CURRENT); echo $$1)))
# Without the flag, gcc initializes only one member of a union.  clang clears all.
LANGUAGE_FLAGS = -std=c23 $(if $(IS_GCC),-fzero-init-padding-bits=unions)

# Each new compiler has new warnings, so only CI and lint set WERROR.
# gcc reports the unused results of fortified functions even after (void), so
# only clang checks [[nodiscard]].
WARN = -Wall -Wextra -Wshadow -Wpointer-arith -Wcast-qual -Wstrict-prototypes \
	-Wmissing-prototypes -Wvla -Wwrite-strings -Wformat=2 $(if $(WERROR),-Werror) \
	$(if $(IS_GCC),-Wno-unused-result)
# Sanitizers find the same errors with -O1, and the build takes half the time.
# Stack traces need only -g1, which is faster; CFLAGS=-g adds the variables.
OPT = $(if $(SAN),-O1,-O2 $(FORTIFY)) -g1 -fno-omit-frame-pointer \
	-fstack-protector-strong
# An installation gets the same hardening as Debian's packages, see
# tests/release/hardening.  Without optimization, glibc warns of this macro.
FORTIFY = $(if $(findstring _FORTIFY_SOURCE,$(CPPFLAGS) $(CFLAGS))$(filter -O0,$(CFLAGS)),, \
	-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2)
BIND_NOW = -Wl,-z,relro,-z,now
# By default, gcc copies structures of a few hundred bytes with `rep movs`.
# At that size, the instruction's startup takes longer than the copy itself.
STRATEGY = $(if $(SAN),,-mmemcpy-strategy=vector_loop:512:noalign$(,)libcall:-1:noalign \
	-mmemset-strategy=vector_loop:512:noalign$(,)libcall:-1:noalign)
COPY = $(call once,COPY,$(call if_accepted,$(STRATEGY)))
SANITIZE = $(if $(SAN),-fsanitize=$(SAN) -fno-sanitize-recover=all)
COVERAGE = $(if $(FUZZ),-fsanitize=fuzzer-no-link)
CPPFLAGS_ALL = -I. -D_GNU_SOURCE -DRAFTKIT_VERSION='"$(VERSION)"' \
	$(CPPFLAGS)$(if $(SAN), -DSANITIZED)
FLTO = $(if $(LTO),$(if $(IS_GCC),-flto=auto))
# ar needs the plugin of the same compiler to list the symbols of such objects.
AR_PLUGIN = $(call once,AR_PLUGIN,$(if $(FLTO),--plugin \
	"$(dir $(shell $(SHELL_CC) -print-prog-name=lto-wrapper))liblto_plugin.so"))
CFLAGS_ALL = $(LANGUAGE_FLAGS) $(WARN) $(OPT) $(COPY) -pthread -MMD -MP \
	$(FLTO) $(SANITIZE) $(COVERAGE) $(CFLAGS)
# C++ only wraps RE2, whose newer versions need many libraries of Abseil.  $(CC)
# compiles and links it, too.
CXXFLAGS_ALL = $(shell pkg-config --cflags re2) -std=c++23 -fno-exceptions \
	-fno-rtti $(filter-out -std=% -W%-prototypes -Werror=implicit-%,$(CFLAGS_ALL))
LIBS_re2 = $(call once,LIBS_re2,$(shell pkg-config --libs re2) -lstdc++)
LDFLAGS_ALL = -pthread $(BIND_NOW) $(SANITIZE) $(LDFLAGS) \
	$(if $(FLTO),$(FLTO) $(OPT) $(COPY) $(CFLAGS))
# The name of msgpack-c depends on its version.
MSGPACK = $(call once,MSGPACK,$(if $(filter /%,$(shell \
	$(SHELL_CC) -print-file-name=libmsgpack-c.so)),-lmsgpack-c,-lmsgpackc))
LIBS = -levent_extra -levent_core $(MSGPACK) -ljansson -lzstd -lcares -lmd -lbsd -lm
LIBS_faults = -lnetfilter_queue -lnfnetlink
LIBS_raftctl = -ledit
LIBS_raftstep = -ledit
LIBS_unpack = -lz -llz4 -lsnappy -lzstd
LIBS_password = -lcrypt -lcrypto
TEST_LIBS = -Wl,--as-needed -lnghttp2 $(LIBS_password) $(LIBS_unpack) $(LIBS_re2) -lcheck -lsubunit -lrt -Wl,--no-as-needed

# LAYERS has a word "LAYER=USED" for each layer in tests/layers.txt and each
# layer that it may use, itself included.
LAYERS := $(shell awk '{ sub(/$(HASH).*/, "") } $$1 !~ /:$$/ && $$2 != "*" { \
	for (i = 1; i <= NF; i++) if ($$i !~ /^</) print $$1 "=" $$i }' \
	tests/layers.txt)
# The layers that include their subfolders.
WHOLE := $(sort $(patsubst %/,%,$(filter %/,$(subst =, ,$(LAYERS)))))
LAYERS := $(patsubst %/,%,$(subst /=,=,$(LAYERS)))
# faults/shim replaces functions of libc, so no program is linked with it.
LIBDIRS := $(filter-out faults/shim,$(sort $(subst =, ,$(LAYERS))))
# $(below LAYERS) returns the layers and all that they use, also indirectly.
used_by = $(sort $(foreach d,$(1),$(patsubst $(d)=%,%,$(filter $(d)=%,$(LAYERS)))))
below = $(if $(filter-out $(1),$(call used_by,$(1))),$(call below,$(call used_by,$(1))),$(1))

# The programs.  The main file of program P is P/main.c, P/tool/main.c, or the
# file that the variable MAIN_P names.
PROGRAMS = raftd raftctl raftwal raftsnap loadgen faults raftstep
MAIN_raftstep = raftd/step/main.c

# These files form the module $(TLS).
TLS_SOURCES = $(filter-out %/tls.c,$(wildcard raftctl/lib/tls/*.c))
src_of = $(filter-out $(1)/main.c $(TLS_SOURCES),$(wildcard $(foreach e,c cc, \
	$(1)/*.$(e) $(if $(filter $(WHOLE),$(1)),$(1)/*/*.$(e) $(1)/*/*/*.$(e)))))
main_of = $(wildcard $(1)/main.c $(1)/tool/main.c $(MAIN_$(1)))
obj_of = $(patsubst %,$(B)/%.o,$(basename $(1)))
lib_of = $(B)/lib/$(subst /,-,$(1)).a
# $(parts_of FOLDER/main.c) returns the object and the archives of a program.
parts_of = $(call obj_of,$(1)) \
	$(foreach d,$(call below,$(1:/main.c=)),$(call lib_of,$(d)))

LIBS_BUILT := $(foreach d,$(LIBDIRS),$(call lib_of,$(d)))
PROGS_BUILT := $(PROGRAMS:%=$(B)/bin/%)
PAGES := $(wildcard man/*.[1-9])

# $(prog_of FOLDER) returns the sources of the test programs in a folder.
# tests/common is a library for all of them.
TEST_COMMON := $(call lib_of,tests/common)
TEST_DIRS := $(filter-out tests/unit tests/fuzz tests/common,$(patsubst %/,%,$(sort $(dir $(wildcard tests/*/*.c)))))
TEST_MAINS := $(if $(TEST_DIRS),$(shell grep -lE '^(int )?main\>' $(TEST_DIRS:%=%/*.c)))
prog_of = $(if $(filter %/unit,$(1)),$(wildcard $(1)/test_*.c $(1)/*/test_*.c),$(if $(filter %/fuzz,$(1)),$(wildcard $(1)/fuzz_*.c),$(filter $(1)/%,$(TEST_MAINS))))
# tests/sim/main.c -> tests/sim/sim, and
# tests/unit/client/test_mp.c -> tests/unit/test_mp
kind_of = $(word 2,$(subst /, ,$(1)))
exe_of = $(B)/tests/$(call kind_of,$(1))/$(patsubst main,$(call kind_of,$(1)),$(notdir $(1:.c=)))
exes_of = $(foreach s,$(call prog_of,$(1)),$(call exe_of,$(s)))
TESTS_BUILT = $(foreach d,tests/unit $(TEST_DIRS),$(call exes_of,$(d)))

.PHONY: all check long rights lint format demo install uninstall deb clean tests FORCE \
	unit script crash cli interop cluster fuzz fuzzers sim soak mutants bench torture
.PHONY: check-all
.DELETE_ON_ERROR:
.SECONDARY:
.SUFFIXES:

# The library that faults(8) preloads into servers.  It is built without
# sanitizers, because the server may have none.
SHIM = lib/raftkit/faults-clock.so

# The file system that raftlab mounts for servers.
DISK = lib/raftkit/faults-disk

# The program that raftlab runs to show logs and timelines.
VIEW = lib/raftkit/raftlab-view

# The module that programs load when they need TLS: raftctl/lib/tls/tls.c.
TLS = lib/raftkit/tls.so

# The program that runs TLS for short commands: raftctl/agent/address.h.
AGENT = lib/raftkit/raftctl-tls

# The module that raftctl loads to decompress records: raftctl/lib/unpack.
UNPACK = lib/raftkit/unpack.so

# The module that raftctl loads to hash a password: raftctl/lib/users.
PASSWORD = lib/raftkit/password.so

# The programs that raftd starts for HTTP, etcd and Kafka clients.  See
# raftd/server/children/start_gateways.h.
GATEWAY = lib/raftkit/raftd-gateway
KAFKA = lib/raftkit/raftd-kafka

# The Kubernetes operator.
OPERATOR = lib/raftkit/raftd-operator

# The script that shells run to complete the words of a command line.
WORDS = lib/raftkit/words

# All files that the programs need at run time.
HELPERS = $(SHIM) $(DISK) $(VIEW) $(TLS) $(AGENT) $(UNPACK) $(PASSWORD) \
	$(GATEWAY) $(KAFKA) $(OPERATOR) $(WORDS)

# The client library, see libraftkit(3).  Its interface only grows, so the
# number in SONAME stays.
SONAME = libraftkit.so.1
LIBRARY = $(SONAME).$(subst $() ,.,$(wordlist 2,3,$(subst ., ,$(VERSION))))
PUBLIC = raftctl/lib/public

# The tests run jq through this script, see tests/jq/quick_start.c.  It belongs
# to `all`, because the test scripts need no other target.  The source of the
# package has no tests.
QUICK_JQ = tests/jq/jq

all: $(PROGS_BUILT) $(HELPERS:%=$(B)/%) $(B)/lib/$(LIBRARY) \
	$(addprefix $(B)/,$(wildcard $(QUICK_JQ))) \
	$(if $(filter gcc,$(VARIANT)),$(PROGRAMS:%=bin/%))

$(B)/$(SHIM): faults/shim/clock.c $(B)/flags
$(B)/tests/jq/quick_start.so: tests/jq/quick_start.c $(B)/flags
$(B)/$(SHIM) $(B)/tests/jq/quick_start.so:
	@mkdir -p $(@D)
	$(call say,link $@)
	$(Q)$(CC) -D_GNU_SOURCE $(CPPFLAGS) $(LANGUAGE_FLAGS) $(WARN) -O2 \
		$(FORTIFY) -fstack-protector-strong $(CFLAGS) -fPIC -shared \
		-o $@ $(filter %.c,$^) $(BIND_NOW) $(LDFLAGS)

# Programs and shared libraries use the same objects of these layers.  The
# second flag keeps their calls as fast as in a program.
SHARED = $(addprefix raftctl/lib/,base wire records tls client)
PIC = -fPIC -fno-semantic-interposition
$(foreach d,$(SHARED) $(PUBLIC) raftctl/lib/users,$(B)/$(d)/%.o): private CFLAGS_ALL += $(PIC)

LIBS_tls = -levent_core -lssl -lcrypto
$(B)/$(TLS): $(call obj_of,$(TLS_SOURCES) raftctl/lib/base/thread.c \
    raftctl/lib/base/event_loop.c raftctl/lib/base/shares/fair_queue.c)
	@mkdir -p $(@D)
	$(call say,link $@)
	$(LINK) -shared $(LIBS_tls)

# A program's symbols must not replace those that the library uses.  It
# therefore has its own event loop, see $(PUBLIC)/poll_loop.h.  It also contains
# c-ares, if the system has an archive that fits into a shared library.
POLL_LOOP = $(foreach f,loop_new base_free base_loop base_loopbreak \
	base_loopexit base_got_exit assign add del active pending get_fd, \
	-Wl,--defsym=event_$(f)=poll_event_$(f))
CARES = $(shell $(SHELL_CC) -shared -o /dev/null -u ares_init_options -u ares_search \
	-u ares_getaddrinfo -Wl,-z,defs,--exclude-libs,ALL -l:libcares.a \
	2>/dev/null && echo -l:libcares.a || echo -lcares)

# The library stays loaded after dlclose(3), because a thread that resolves a
# name can outlive its client.  Sanitizers leave symbols undefined.
$(B)/lib/$(LIBRARY): $(call obj_of,$(call src_of,$(PUBLIC)) $(TLS_SOURCES)) \
    $(foreach d,$(SHARED),$(call lib_of,$(d))) $(PUBLIC)/raftkit.map
	$(call say,link $@)
	$(LINK) -shared -Wl,-soname,$(SONAME),-z,nodelete$(if $(SAN),,$(,)-z$(,)defs) \
		-Wl,--version-script=$(PUBLIC)/raftkit.map,-Bsymbolic-functions \
		-Wl,--defsym=module_load=linked_tls -lssl -lcrypto $(MSGPACK) \
		$(CARES)
# These flags precede the archives, which have another event_loop_new().
POLL_USERS = $(B)/lib/$(LIBRARY) $(B)/tests/unit/test_library
$(POLL_USERS): private LDFLAGS_ALL += $(POLL_LOOP)
$(POLL_USERS): $(B)/$(PUBLIC)/poll_loop.o
$(B)/$(PUBLIC)/poll_loop.o: private CFLAGS_ALL += -fno-strict-aliasing

$(B)/$(UNPACK): raftctl/lib/unpack/unpack.c raftctl/lib/wire/mp.c $(B)/flags \
    $(wildcard $(addprefix raftctl/lib/,base/*.h base/*/*.h wire/*.h unpack/*.h))
	@mkdir -p $(@D)
	$(call say,link $@)
	$(Q)$(CC) $(CPPFLAGS_ALL) $(filter-out -MMD -MP,$(CFLAGS_ALL)) -fPIC \
		-shared -o $@ $(filter %.c,$^) $(LDFLAGS_ALL) $(LIBS_unpack)

$(B)/$(PASSWORD): $(call obj_of,$(call src_of,raftctl/lib/users)) \
    $(call lib_of,raftctl/lib/wire)
	@mkdir -p $(@D)
	$(call say,link $@)
	$(LINK) -shared $(LIBS_password) $(MSGPACK)

# A raftctl that contains its modules and all libraries except glibc.  glibc
# stays shared, because it resolves names with the modules of its machine.
STATIC = static/raftctl
# Hide raftkit's symbols, because the archive of OpenSSL 3.5 has a tls_free, too.
$(B)/$(STATIC).o: $(call obj_of,raftctl/linked_modules.c $(TLS_SOURCES)) \
    $(call parts_of,raftctl/main.c) $(B)/commit.o
	@mkdir -p $(@D)
	$(LINK) -r -nostdlib -Wl,--defsym=module_load=linked_module \
		-Wl,--defsym=_dl_find_object=linked_no_object
	$(Q)objcopy -G main -G _dl_find_object $@
# The last line has the libraries that snappy, libedit and lz4 need.
$(B)/$(STATIC): $(B)/$(STATIC).o
	$(call say,link $@)
	$(LINK) -static-libgcc -Wl,-Bstatic,--start-group $(filter-out -lm,$(LIBS)) \
		$(LIBS_raftctl) $(LIBS_tls) $(LIBS_unpack) $(LIBS_password) \
		-lstdc++ -ltinfo -lxxhash -Wl,--end-group,-Bdynamic -lm
.PHONY: static
static: deps-static
	@+$(MAKE) --no-print-directory $(B)/$(STATIC)
	@echo $(B)/$(STATIC)

$(B)/$(WORDS): raftctl/words
$(B)/$(QUICK_JQ): $(QUICK_JQ) | $(B)/tests/jq/quick_start.so
$(B)/$(WORDS) $(B)/$(QUICK_JQ):
	@mkdir -p $(@D)
	@cp -f $< $@

$(B)/$(DISK): $(call parts_of,faults/disk/main.c)
	@mkdir -p $(@D)
	$(call say,link $@)
	$(LINK) -lfuse3

$(B)/$(VIEW): $(call parts_of,faults/view/main.c)
	@mkdir -p $(@D)
	$(call say,link $@)
	$(LINK) $(LIBS)

$(B)/$(AGENT): $(call parts_of,raftctl/agent/main.c)
	@mkdir -p $(@D)
	$(call say,link $@)
	$(LINK) $(LIBS)

$(B)/$(GATEWAY): $(call parts_of,raftd/gateway/main.c)
	@mkdir -p $(@D)
	$(call say,link $@)
	$(LINK) -lnghttp2 $(LIBS_password) $(LIBS)

$(B)/$(KAFKA): $(call parts_of,raftd/kafka/main.c)
	@mkdir -p $(@D)
	$(call say,link $@)
	$(LINK) $(LIBS_unpack) $(LIBS_password) $(LIBS) -Wl,--as-needed $(LIBS_re2)

$(B)/$(OPERATOR): $(call parts_of,raftd/operator/main.c)
	@mkdir -p $(@D)
	$(call say,link $@)
	$(LINK) -lcurl $(LIBS)

bin/%: $(B)/bin/%
	@ln -f $< $@ 2>/dev/null || cp -f $< $@

# V=1 prints all commands.
Q = $(if $(V),,@)
say = $(if $(V),,@echo "$(1)")

# Rebuild an archive if its list of members has changed.
define lib_rule
$(call lib_of,$(1)): $(call obj_of,$(call src_of,$(1))) $(call lib_of,$(1)).list
	@rm -f $$@
	@ar $$(AR_PLUGIN) qcs $$@ $$(filter %.o,$$^)
$(call lib_of,$(1)).list: FORCE | $(B)/flags
	@mkdir -p $$(@D)
	@$$(call update,$(sort $(call src_of,$(1))))
endef
# Write the words to the target, unless it already contains them.
update = printf '%s\n' "$(subst ",\",$(1))" | cmp -s - $@ || printf '%s\n' "$(subst ",\",$(1))" >$@
$(foreach d,$(LIBDIRS) tests/common,$(eval $(call lib_rule,$(d))))

LINK = $(Q)$(CC) -o $@ $(filter %.o,$^) $(LDFLAGS_ALL) -Wl,--start-group $(filter %.a,$^) -Wl,--end-group

define prog_rule
$(B)/bin/$(1): $(call parts_of,$(call main_of,$(1))) $(B)/commit.o
	@mkdir -p $$(@D)
	$$(call say,link $$@)
	$$(LINK) $$(LIBS) $$(LIBS_$(1))
endef
$(foreach d,$(PROGRAMS),$(eval $(call prog_rule,$(d))))

# This object contains the commit ID and overrides the library's version.o.
$(B)/commit.o: raftctl/lib/program/version.c $(B)/commit $(B)/flags
	$(Q)$(CC) $(CPPFLAGS_ALL) $(CFLAGS_ALL) -c -o $@ $< \
		$(if $(COMMIT),-DRAFTKIT_COMMIT='"+$(COMMIT)"')
$(B)/commit: FORCE
	@mkdir -p $(@D)
	@$(call update,$(COMMIT))

files_of = $(wildcard $(1)/*.c $(if $(filter tests/sim,$(1)),$(1)/*/*.c $(1)/*/*/*.c))
# $(1): folder; $(2): source of a program in it; $(3): archives and linker flags.
define test_rule
$(call exe_of,$(2)): $(call obj_of,$(2) $(filter-out $(call prog_of,$(1)),$(call files_of,$(1)))) $(filter %.a,$(3)) $(TEST_COMMON)
	$$(call say,link $$@)
	$$(LINK) $(filter-out %.a,$(3)) $$(TEST_LIBS) $$(LIBS)
endef
$(foreach d,tests/unit $(TEST_DIRS),$(foreach s,$(call prog_of,$(d)),$(eval $(call test_rule,$(d),$(s),$(LIBS_BUILT)))))
# The simulator runs whole programs, see tests/sim/admin/programs.h.
SIM_WRAPPED = child_start child_wait connect fdatasync fsync getrandom \
	nanosleep poll sigaction time
$(B)/tests/sim/sim: private TEST_LIBS += $(SIM_WRAPPED:%=-Wl,--wrap=%) \
	$(LIBS_raftctl)
# gold links the many unit tests twice as fast, if it is installed.
GOLD = $(call once,GOLD,$(if $(SAN),,$(if $(shell command -v ld.gold),-fuse-ld=gold)))
$(B)/tests/unit/test_%: private TEST_LIBS += $(GOLD)
TLS_UNITS = $(addprefix $(B)/tests/unit/,test_tls test_revocation)
$(TLS_UNITS): $(call obj_of,$(TLS_SOURCES))
$(TLS_UNITS): private TEST_LIBS += $(LIBS_tls)
# Instrumented code compiles slowly, so omit the layers that no fuzzer calls.
UNFUZZED = faults faults/% loadgen loadgen/load raftd/operator raftwal/tool \
	$(PUBLIC)
LIBS_FUZZED := $(foreach d,$(filter-out $(UNFUZZED),$(LIBDIRS)),$(call lib_of,$(d)))
$(foreach s,$(call prog_of,tests/fuzz),$(eval $(call test_rule,tests/fuzz,$(s),$(LIBS_FUZZED) -fsanitize=fuzzer)))
$(B)/tests/fuzz/fuzz_json_filter: $(call obj_of,raftd/operator/api/json_filter.c)

# Only the code that a fuzzer can reach must report its coverage.
$(foreach d,tests/unit $(TEST_DIRS),$(B)/$(d)/%.o): private COVERAGE =

# Most unit tests spend their time in the libraries, and their own code compiles
# twice as fast without optimization.  gcc then cannot tell if a text fits.
BUSY_TESTS = %/test_lincheck.c %/test_orderbrute.c %/test_plan.c
$(call obj_of,$(filter-out $(BUSY_TESTS),$(call prog_of,tests/unit))): private \
	CFLAGS_ALL += -O0 -U_FORTIFY_SOURCE \
	$(if $(IS_GCC),-Wno-format-truncation)

# An object that had a warning is out of date for a build with WERROR.
define compile
	@mkdir -p $(@D)
	$(call say,$(CC) $<)
	$(Q)said=$$($(CC) $(CPPFLAGS_ALL) $(1) -c -o $@ $< 2>&1); \
	status=$$?; [ -z "$$said" ] || { printf '%s\n' "$$said" >&2; \
	echo '$@: $$(if $$(WERROR),FORCE)' >>$(@:.o=.d); }; exit $$status
endef
$(B)/%.o: %.c $(B)/flags
	$(call compile,$(CFLAGS_ALL))
$(B)/%.o: %.cc $(B)/flags
	$(call compile,$(CXXFLAGS_ALL))

# Every object waits for $(B)/flags, so an older compiler compiles nothing.
REQUIRE_COMPILER = $(IS_CURRENT) && $(HAS_CXX) || { \
	found=$${1:+is version $$2$$($(HAS_CXX) || echo ', without C++')}; printf >&2 '%s\n' \
	"raftkit needs GCC $(GCC_VERSION) or clang $(CLANG_VERSION), but '$(CC)' $${found:-is missing}." \
	"'make deps' gets GCC from Debian's gcc-$(GCC_VERSION), or from conda-forge with micromamba." \
	"'make deps-clang' installs Debian's clang-$(CLANG_VERSION), for 'make CC=clang'." \
	"If you have such a compiler, name it: make CC=PROGRAM"; exit 1; }

# Rebuild all objects if the flags have changed.  Ignore -Werror, and the -w of
# tests/mutants/run, because these flags do not change the generated code.
$(B)/flags: FORCE
	@$(REQUIRE_COMPILER)
	@mkdir -p $(@D)
	@$(call update,$(filter-out -w -Werror,$(CC) $(CPPFLAGS_ALL) $(CFLAGS_ALL) $(PIC)))
FORCE:

tests: $(TESTS_BUILT)

# ---- packages -------------------------------------------------------------

# Get no compiler in place of one that the user has chosen.
deps-gcc:
	@[ "$(CC)" != gcc ] || { $(IS_CURRENT) && $(HAS_CXX); } || \
	    tests/get-gcc $(GCC_VERSION)
deps deps-quick deps-check deps-deb deps-long deps-lint deps-static: deps-gcc
deps-long: deps-long-debian deps-long-conda
PACKAGE_SETS = deps $(addprefix deps-,quick check deb lint static clang named \
	long-debian long-conda)
.PHONY: deps-gcc deps-long $(PACKAGE_SETS)
# Only the command line of make can replace the script's list DEPS.
$(PACKAGE_SETS):
	@$(if $(findstring command,$(origin DEPS)),,unset DEPS;) \
	    CC="$(CC) $(CPPFLAGS)" tests/install-packages $@ $(PACKAGES)

# With `make -j deps install`, the build must wait for the packages.
$(B)/flags $(B)/commit: | $(filter deps deps-%,$(MAKECMDGOALS))

# ---- tests ----------------------------------------------------------------

scripts_of = $(wildcard $(1:%=tests/%/test_*.sh) $(1:%=tests/%/*/test_*.sh))
# Only `make long` runs the scripts that have a line "# long: WHY".
LONG := $(shell grep -l '^\# long: ' $(call scripts_of,cli interop cluster))
# These cluster tests also pass with RAFTKIT_TLS=1, see tests/common/lib.sh.
TLS_TESTS = $(shell grep -L '^\# no-tls: ' $(call scripts_of,cluster))
# With sanitizers, all checks of a program run in one process.  Otherwise, each
# check would end with a search for leaks, which takes 0.2 s.  The programs are
# also several times slower, so they get more time.
RUN = $(if $(SAN),CK_FORK=no )RAFTKIT_BUILD=$(B) tests/run -j $(AT_ONCE) \
	$(if $(SAN),-t 900)
AT_ONCE = $(JOBS)
# A slow test that starts last would leave the other processors idle.
slowest_first = $(shell tests/times all $(1))
# ONLY selects tests by the names that tests/run prints.
ONLY =
only = $(if $(ONLY),$(filter $(ONLY) $(ONLY:%=$(B)/%),$(1)),$(1))

# Many tests wait for servers and clocks, so run several per processor.
check check-all: AT_ONCE = $(shell echo $$(($(JOBS) * 4)))
rights: AT_ONCE = $(shell echo $$(($(JOBS) * 3)))
CHECK_TESTS = $(filter-out $(LONG),$(call scripts_of,cluster cli interop sim)) \
	$(foreach d,crash script unit,$(call exes_of,tests/$(d)))
QUICK_TESTS = $(call once,QUICK_TESTS,$(shell tests/times quick $(CHECK_TESTS)))
# ONLY may also name a test that is not quick.
CHOSEN = $(if $(ONLY),$(call only,$(CHECK_TESTS)),$(QUICK_TESTS))
LEFT = $(words $(filter-out $(CHOSEN),$(CHECK_TESTS)))
check: $(if $(ONLY),deps-check,deps-quick)
	@+$(MAKE) --no-print-directory all tests \
		TESTS_BUILT='$(filter-out %.sh,$(CHOSEN:tests/sim/%=$(SIM)))'
	@$(RUN) -n 'left $(LEFT) of $(words $(CHECK_TESTS)) tests to make check-all' \
		$(call slowest_first,$(CHOSEN))
check-all: deps-check
	@+$(MAKE) --no-print-directory all tests
	@$(RUN) $(call slowest_first,$(call only,$(CHECK_TESTS)))
long: AT_ONCE = $(shell echo $$(($(JOBS) * 3 / 2)))
long: deps-long
	@+$(MAKE) --no-print-directory all
	@$(RUN) $(call slowest_first,$(call only,$(LONG)))

# Select the scripts of `make check-all` that use privileged commands.  Some users
# and containers lack these privileges.
RIGHT = \<(uid|id -u|own_network|unshare|mount|setpriv|mknod|chown|iptables)\>
# The operator's tests mean the uid of a Kubernetes object.
RIGHTS = $(filter-out $(LONG) tests/cli/operator/%,$(shell \
	grep -lE '$(RIGHT)|^needs |--disk' $(call scripts_of,cluster cli interop)))
rights: deps-check
	@+$(MAKE) --no-print-directory all
	@$(RUN) $(call slowest_first,$(RIGHTS))

unit: $(call exes_of,tests/unit)
	@$(RUN) $(call slowest_first,$^)
script: $(call exes_of,tests/script)
	@$(RUN) $^
crash: $(call exes_of,tests/crash)
	@$(RUN) $^
cli interop cluster: all
	@$(RUN) $(call scripts_of,$@)

fuzzers: $(call exes_of,tests/fuzz)
fuzz: deps-clang
	@+$(MAKE) --no-print-directory CC=clang FUZZ=1 fuzzers
	@tests/fuzz/run -j $(JOBS) -t $(TIME)

# `make -j sim` runs these parts at the same time.
SIM_PARTS = $(addprefix sim-,kept mixed gateways jobs watches calls rules admin)
SIM = $(B)/tests/sim/sim
hours = --hours $$(awk 'BEGIN { print $(1) * $(HOURS) }')
.PHONY: $(SIM_PARTS)
sim: $(SIM_PARTS)
$(SIM_PARTS): $(SIM)
sim-kept:
	@sed -n 's/^[0-9][0-9]* //p' tests/sim/kept | \
	    xargs -L 1 $(SIM) --quiet --no-shrink
sim-mixed:
	@$(SIM) $(call hours,1) --marks
sim-gateways sim-jobs:
	@$(SIM) $(call hours,1) --profile $(@:sim-%=%)
sim-watches sim-calls sim-rules:
	@$(SIM) $(call hours,0.1) --profile $(@:sim-%=%)
sim-admin:
	@$(SIM) $(call hours,3) --profile admin

soak: $(call exes_of,tests/sim)
	@RAFTKIT_BUILD=$(B) tests/sim/soak -j $(JOBS) -t $(TIME)

mutants:
	@tests/mutants/run

torture: all
	@RAFTKIT_BUILD=$(B) tests/cluster/torture -t $(TIME) -s $(SEED) \
	    -o $(B)/torture

bench: all $(call exes_of,tests/bench)
	@RAFTKIT_BUILD=$(B) tests/bench/run

lint: deps-lint
	@+$(MAKE) --no-print-directory WERROR=1 all
	@RAFTKIT_BUILD=$(B) tests/lint

format:
	clang-format -i $$(git ls-files -co --exclude-standard -- '*.[ch]' '*.cc')

demo: deps
	@+$(MAKE) --no-print-directory all
	@tests/cluster/demo.sh

# ---- installation ---------------------------------------------------------

# Completions for shells, as SOURCE=TARGET.
COMPLETIONS = completion.bash=bash-completion/completions/raftctl \
	completion.zsh=zsh/site-functions/_raftctl \
	completion.fish=fish/vendor_completions.d/raftctl.fish \
	tools.zsh=zsh/site-functions/_raftkit_tools \
	$(foreach p,$(filter-out raftd raftctl,$(PROGRAMS)) raftlab, \
	tools.bash=bash-completion/completions/$(p) \
	tools.fish=fish/vendor_completions.d/$(p).fish)

SERVICE = lib/systemd/system/raftd@.service
SYSUSERS = lib/sysusers.d/raftkit.conf
# An installation of version 1.16 has these files.
OBSOLETE = lib/raftkit/operator-objects.json share/man/man5/raftkit-internals.5 \
	$(patsubst %,share/man/man7/raftkit-%.7,levels simulator source testing)

# Files for Prometheus and Grafana, and for Kubernetes.  The Containerfile is of
# no use without the source.
MONITORING = $(wildcard raftd/monitoring/*)
KUBERNETES = $(filter-out %/Containerfile,$(wildcard raftd/kubernetes/*))
# install.yaml begins with the opening comment of this file.
CONTROLLER = raftd/kubernetes/controller.yaml

# Tell the dynamic linker about libraftkit after a real installation.
LDCONFIG = $(if $(DESTDIR),,[ "$$(id -u)" != 0 ] || PATH="$$PATH:/sbin" ldconfig)
LIB_ROOT = $(DESTDIR)$(PREFIX)/$(LIBDIR)
# Each version has its own file, and ldconfig would link to the highest one.
REMOVE_OTHER_LIBRARIES = for f in "$(LIB_ROOT)"/$(SONAME).*; do \
	[ "$${f$(HASH)$(HASH)*/}" = $(LIBRARY) ] || rm -f "$$f" || exit 1; done

# After `sudo make install`, the owner of the source must be able to clean.
install: all
	$(if $(LTO),[ "$$(id -u)" != 0 ] || chown -hR --reference=. $(B))
	install -d "$(DESTDIR)$(PREFIX)/bin"
	install -m 755 $(PROGS_BUILT) bin/raftlab "$(DESTDIR)$(PREFIX)/bin"
	sed -i 's/^version=.*/&$(COMMIT:%=+%)/' "$(DESTDIR)$(PREFIX)/bin/raftlab"
	install -d "$(DESTDIR)$(PREFIX)/lib/raftkit"
	install -m 755 $(HELPERS:%=$(B)/%) "$(DESTDIR)$(PREFIX)/lib/raftkit"
	for f in $(OBSOLETE); do rm -f "$(DESTDIR)$(PREFIX)/$$f" || exit; done
	install -d "$(DESTDIR)$(PREFIX)/$(dir $(SERVICE))"
	sed 's|@BIN@|$(PREFIX)/bin|' raftd/$(notdir $(SERVICE)) | \
		install -m 644 /dev/stdin "$(DESTDIR)$(PREFIX)/$(SERVICE)"
	install -d "$(DESTDIR)$(PREFIX)/$(dir $(SYSUSERS))"
	install -m 644 raftd/sysusers.conf "$(DESTDIR)$(PREFIX)/$(SYSUSERS)"
	install -d "$(DESTDIR)$(PREFIX)/share/raftkit"
	install -m 644 $(MONITORING) "$(DESTDIR)$(PREFIX)/share/raftkit"
	install -m 644 raftd/example.conf "$(DESTDIR)$(PREFIX)/share/raftkit/raftd.conf"
	install -m 644 raftctl/lib/client/example.conf "$(DESTDIR)$(PREFIX)/share/raftkit/client.conf"
	install -d "$(DESTDIR)$(PREFIX)/share/raftkit/kubernetes"
	install $(filter-out %.yaml,$(KUBERNETES)) "$(DESTDIR)$(PREFIX)/share/raftkit/kubernetes"
	install -m 644 $(filter %.yaml,$(KUBERNETES)) "$(DESTDIR)$(PREFIX)/share/raftkit/kubernetes"
	{ sed '/^---/,$$d' $(CONTROLLER) && cat raftd/kubernetes/crd.yaml && \
		sed -n '/^---/,$$p' $(CONTROLLER); } | install -m 644 \
		/dev/stdin "$(DESTDIR)$(PREFIX)/share/raftkit/kubernetes/install.yaml"
	@for p in $(PAGES); do \
		dir="$(DESTDIR)$(PREFIX)/share/man/man$${p##*.}"; \
		install -d "$$dir" && install -m 644 $$p "$$dir" || exit 1; \
	done
	@for c in $(COMPLETIONS); do set -- $$(echo $$c | tr = ' '); \
		install -d "$(DESTDIR)$(PREFIX)/share/$${2%/*}" && \
		install -m 644 raftctl/$$1 "$(DESTDIR)$(PREFIX)/share/$$2" || \
		exit 1; done
	install -d "$(DESTDIR)$(PREFIX)/include" "$(LIB_ROOT)/pkgconfig"
	install -m 644 $(PUBLIC)/raftkit.h "$(DESTDIR)$(PREFIX)/include"
	install -m 644 $(B)/lib/$(LIBRARY) "$(LIB_ROOT)"
	ln -sf $(LIBRARY) "$(LIB_ROOT)/$(SONAME)"
	ln -sf $(SONAME) "$(LIB_ROOT)/libraftkit.so"
	$(REMOVE_OTHER_LIBRARIES)
	sed 's|@PREFIX@|$(PREFIX)|; s|@LIBDIR@|$(LIBDIR)|; s|@VERSION@|$(VERSION)|' \
		$(PUBLIC)/raftkit.pc | \
		install -m 644 /dev/stdin "$(LIB_ROOT)/pkgconfig/raftkit.pc"
	$(LDCONFIG)

uninstall:
	@for p in $(PROGRAMS) raftlab; do \
		rm -f "$(DESTDIR)$(PREFIX)/bin/$$p"; done
	@for f in $(HELPERS) $(OBSOLETE) $(SERVICE) $(SYSUSERS); do \
		rm -f "$(DESTDIR)$(PREFIX)/$$f"; done
	rm -rf "$(DESTDIR)$(PREFIX)/share/raftkit"
	@for p in $(notdir $(PAGES)); do \
		rm -f "$(DESTDIR)$(PREFIX)/share/man/man$${p##*.}/$$p"; done
	@for c in $(COMPLETIONS); do \
		rm -f "$(DESTDIR)$(PREFIX)/share/$${c#*=}"; done
	@for f in $(LIBRARY) $(SONAME) libraftkit.so pkgconfig/raftkit.pc; do \
		rm -f "$(LIB_ROOT)/$$f"; done
	$(REMOVE_OTHER_LIBRARIES)
	rm -f "$(DESTDIR)$(PREFIX)/include/raftkit.h"
	$(LDCONFIG)

deb: deps-deb
	@$(REQUIRE_COMPILER)
	@.debian/build $(VERSION) $(COMMIT)

clean:
	rm -rf .build
	rm -f $(PROGRAMS:%=bin/%)

# The empty rule keeps make from searching a rule for each of these files.
$(B)/%.d: ;
-include $(shell find $(B) -name '*.d' 2>/dev/null)
