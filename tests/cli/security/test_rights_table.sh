#!/bin/sh
# test_rights_table.sh: one table of clients, rules and requests gives the same
# answers through raftctl, the library, etcd, HTTP and Kafka, on every server.
# no-tls: it always uses TLS
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cli/library/common.sh"

python=$(find_python msgpack)
version=$(sed -n 's/^VERSION = //p' "$top/Makefile")
ln -s "$build/lib/libraftkit.so.$version" libraftkit.so.1
# shellcheck disable=SC2086 # words
ok "the client of the library builds" "$cc" $strict $sanitize -I"$top" \
    -o library_request "$top/tests/cli/security/library_request.c" \
    libraftkit.so.1 -Wl,-rpath,"$T" || end
# The thread sanitizer cannot see the atomic reference counts of OpenSSL.
printf 'called_from_lib:%s\n' libcrypto.so libssl.so >suppressions
export TSAN_OPTIONS="$TSAN_OPTIONS:suppressions=$T/suppressions"
export RAFT_TLS_AGENT=no RAFT_TIMEOUT=60s

cat >file <<END
cn:admin   admin
*          read  *       news/
cn:shop    write *       shop/
cn:shop    write *       bills/
cn:keys    write 1       shop/
cn:topics  write streams sh
cn:copier  admin
END
cat >stored <<END
# The file must allow a request, too.
cn:admin   admin
*          write *       news/
cn:shop    write *       shop
cn:shop    read  *       bills/
cn:keys    write
cn:topics  write 2       shops/
cn:topics  read  nowhere
cn:copier  backup
END
cat >table <<END
shop     write shop  yes yes
shop     read  shops no  no
shop     read  bills yes yes
shop     write bills no  no
keys     write shop  yes no
topics   write shops no  yes
topics   read  shop  no  no
copier   read  shop  no  no
stranger read  news  yes yes
stranger write news  no  no
END

lab -n 3 --tls -- --gateway 127.0.0.1:0 --kafka 127.0.0.1:0 --access "$T/file"
for name in shop keys topics copier stranger; do
	raftctl cert client -d "$RAFT_LAB/tls" $name >/dev/null
done
wait_for 60 raftctl -g streams wait healthy
for name in shop shops bills news; do
	raftctl -g streams append $name first >/dev/null
done
ok "the rules are stored" raftctl access set stored
raftctl status --all -j >servers
is "all ways and servers give the answers of the table" \
    "$("$python" -B "$top/tests/cli/security/rights_table.py" servers \
    <table 2>&1)" "300 requests"

# ---- access rights and access check -----------------------------------------

as() { # CLIENT ARGUMENT...
	pem=$RAFT_LAB/tls/$1/client.pem
	shift
	RAFT_TLS_CERT=$pem RAFT_TLS_KEY=$pem raftctl "$@"
}
rights() { # CLIENT [OPTION...]
	as "$@" -j access rights | jq -j '"\(.right) \(.group) \(.prefix);"'
}
is "a client lists the rights that both sources give" "$(rights shop)" \
    "read * bills/;read * news/;write * shop/;"
is "the list has the rights in other groups, by any of their names" \
    "$(rights topics)" "read * news/;write streams shops/;"
is "the list has the rights in group 1" "$(rights keys)" \
    "read * news/;write 1 shop/;"
is "-g limits the list to one group" "$(rights keys -g streams)" "read * news/;"
is "admin and backup together are backup" "$(rights copier)" \
    "backup * ;write * news/;read * raftkit/;"

check() { # ARGUMENT...
	raftctl -j access check "$@" >verdict
	echo "$? $(jq -j '"\(.allowed) \(.source):\(.line) \(.rule);"' verdict)"
}
is "check names the rule of each source" "$(check cn:shop read bills/1)" \
    "0 true stored:5 cn:shop read * bills/;true file:4 cn:shop write * bills/;"
is "check names the source that refuses" \
    "$(check cn:shop write bills/1) $(check cn:shop write shops)" \
    "1 false stored:null null; 1 false file:null null;"
is "without a key, check asks for all keys" "$(check cn:keys read)" \
    "1 false file:null null;"
is "check knows the right to make backups" "$(check cn:copier backup)" \
    "0 true stored:9 cn:copier backup *;true file:7 cn:copier admin *;"
is "root needs no rule" "$(check user:root admin)" \
    "0 true stored:null null;true file:null null;"
must_fail "only an administrator may check" 77 \
    as shop access check cn:shop read shop/
for words in 'shop read' 'cn:shop own' 'cn:shop admin key' cn:shop \
    'user:no-such-user read'; do
	# shellcheck disable=SC2086 # words
	must_fail "check refuses '$words'" 64 raftctl access check $words
done
end
