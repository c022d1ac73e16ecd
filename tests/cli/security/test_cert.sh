#!/bin/sh
# test_cert.sh: raftctl cert creates, lists and renews certificates, and never
# overwrites them by accident.  tests/cluster/security/test_cert_rotation.sh
# uses them.
. "$(dirname "$0")/../../common/lib.sh"

cd "$T" || exit 71
sums() { # print a checksum of each file, including hidden ones
	find certs -type f -exec cksum {} + | sort -k 3
}
field() { # FILE FIELD
	raftctl cert ls | jq -rc "select(.file == \"$1\").$2" | head -n 1
}
lifetime() { # FILE: print the remaining days, rounded up to ten
	echo $((($(field "$1" days) + 9) / 10 * 10))
}
refused() { # NAME STATUS PATTERN ARGUMENT...
	name=$1 status=$2 pattern=$3
	shift 3
	sums >before
	must_fail "$name: status $status" "$status" raftctl cert "$@"
	like "$name: the message" "$(cat "$T/err")" "$pattern"
	is "$name: no file changes" "$(sums)" "$(cat before)"
}
verifies() { # PURPOSE CA FILE OPTION...
	purpose=$1 ca=$2 file=$3
	shift 3
	openssl verify -x509_strict -purpose "$purpose" -CAfile "certs/$ca" \
	    "$@" "certs/$file" >/dev/null 2>&1 && echo yes || echo no
}

# ---- creating ---------------------------------------------------------------

must_fail "cert server requires an authority" 1 raftctl cert server 1 10.0.0.1
like "the message names cert init" "$(cat "$T/err")" "*'raftctl cert init'*"
ok "cert init, server and client work with any umask" sh -ec 'umask 0
	raftctl cert init
	raftctl cert server 1 10.0.0.1 one.example.org "[fd00:0::1]"
	umask 077
	raftctl cert client alice --valid 30d'
is "keys are private, and CA certificates are public" \
    "$(find certs -type f -printf '%P=%m\n' | sort | xargs)" \
    ".1.issued=644 .alice.issued=644 1/client-ca.pem=644 1/peer-ca.pem=644 \
1/peer.pem=600 1/server.pem=600 alice/client-ca.pem=644 alice/client.pem=600 \
authority.pem=600"
is "only the owner can enter the directory" "$(stat -c %a certs)" 700
is "CA files contain no key" "$(cat certs/*/*-ca.pem | grep -c PRIVATE)" 0
is "each certificate has its own key" \
    "$(cat certs/*.pem certs/*/*.pem | sed -n '/BEGIN PRIVATE/ { n; p }' |
    sort -u | wc -l)" 5
is "ls lists the CAs and all certificates" \
    "$(raftctl cert ls | jq -r .kind | xargs)" \
    "peer-ca client-ca server peer client"
is "ls shows the hosts" "$(field 1/peer.pem hosts)" \
    '["10.0.0.1","one.example.org","fd00::1"]'
is "ls shows the lifetimes" "$(lifetime authority.pem) \
$(lifetime 1/server.pem) $(lifetime alice/client.pem)" "3650 730 30"
is "ls shows the date in the certificate" "$(field alice/client.pem expires)" \
    "$(openssl x509 -noout -enddate -dateopt iso_8601 \
    -in certs/alice/client.pem | sed 's/.*=//; s/ /T/')"
like "ls prints a table" "$(raftctl -o text cert ls)" 'NAME*KIND*EXPIRES*alice*'
ok "raftctl does not link OpenSSL" \
    sh -c '! ldd "$(command -v raftctl)" | grep libcrypto'

is "a peer certificate works in both directions" \
    "$(verifies sslserver 1/peer-ca.pem 1/peer.pem -verify_ip 10.0.0.1) \
$(verifies sslclient 1/peer-ca.pem 1/peer.pem)" "yes yes"
is "a server certificate is valid only for its hosts" \
    "$(verifies sslserver 1/client-ca.pem 1/server.pem -verify_ip fd00::1) \
$(verifies sslserver 1/client-ca.pem 1/server.pem -verify_ip ::2)" "yes no"
is "a client cannot act as a server, nor a server as a client" \
    "$(verifies sslserver 1/client-ca.pem alice/client.pem) \
$(verifies sslclient 1/peer-ca.pem alice/client.pem) \
$(verifies sslclient 1/client-ca.pem 1/server.pem)" "no no no"
is "a machine whose clock is two hours slow accepts a new certificate" \
    "$(verifies sslclient 1/client-ca.pem alice/client.pem \
    -attime $(($(date +%s) - 7200)))" yes

# ---- mistakes ---------------------------------------------------------------

sums >first
ok "cert server can be repeated" \
    raftctl cert server 1 10.0.0.1 one.example.org fd00::1
is "a repeated command changes nothing" "$(sums)" "$(cat first)"
refused "a second init" 1 '*already has an authority*' init
refused "init in a directory with files" 1 '*not empty*' init -d certs/1
refused "other hosts" 1 '*other hosts (10.0.0.1,*--force*' server 1 10.0.0.9
refused "another lifetime" 1 '*--force*' client alice --valid 9d
refused "a client with a server's name" 1 '*name of a server*' client --force 1
refused "an unknown name" 1 "*no server or client 'bob'*" renew alice bob
for host in '*.org.' '*.my_zone.org' '*.a-.org' '*.-a.org' '*.a.org-'; do
	refused "the wildcard $host" 64 '*never match*' server 2 "$host"
done
set -- cert -d wild server 1 10.0.0.1 '*.raftkit' '*.raftkit.default.svc'
raftctl cert -d wild init
ok "a wildcard that cannot match is accepted with other hosts" raftctl "$@"
like "that wildcard gives one warning" "$(cat "$T/tap.err")" \
    "raftctl: warning: TLS clients never match '?.raftkit': *example.org'"
is "the certificate has all hosts" "$(raftctl cert -d wild ls |
    jq -c 'select(.kind == "server").hosts')" \
    '["10.0.0.1","*.raftkit","*.raftkit.default.svc"]'
refused "a URL" 64 '*is a URL*' server 2 https://one.example.org
for host in 10.0.0.2. a.org.. . "$(printf a%063d 0).org"; do
	must_fail "cert refuses the host $host" 64 raftctl cert server 2 "$host"
done
refused "a host with a port" 64 '*without a port*' server 2 10.0.0.2:7001
for args in '' nonsense 'init here' 'server 2' 'server 2 10.0.0.256' \
    'server 2 0.0.0.0' 'server 2 a..b' 'server 2 a,b' 'client ../x' \
    'server 2 *.raftkit' \
    'client authority.pem' "client $(printf %065d 0)" 'client a b' renew \
    revoke 'revoke alice 1' 'revoke alice --valid 1d' \
    'renew --all alice' 'ls --force' 'ls --all' 'ls --valid 1d' rotate \
    'rotate switch --valid 1d' 'client x --valid 30' 'client x --valid 99999d' \
    "server 2 $(seq -f 'host%g.example.org' 300 | xargs)"; do
	# shellcheck disable=SC2086 # words
	must_fail "usage error: cert $(printf %.30s "$args")" 64 raftctl cert $args
done
must_fail "a file that cannot be written is an error" 74 sh -c \
    'trap "" XFSZ; ulimit -f 1; exec raftctl cert renew alice'
is "mistakes and a failed write change nothing" "$(sums)" "$(cat first)"

cp certs/alice/client.pem good
head -n -2 good >certs/alice/client.pem
refused "a truncated file" 65 "*'certs/alice/client.pem' is damaged*" renew -a
must_fail "ls reports a damaged file" 65 raftctl cert ls
is "ls lists the other files" "$(wc -l <"$T/out")" 4
{ printf '\357\273\277'; sed 's/$/\r/' good; } >certs/alice/client.pem
ok "a byte-order mark and CRLF are accepted" raftctl cert ls
cp -R certs/alice certs/bob
refused "a copied directory" 65 "*belongs to 'alice'*" renew --all
rm -r certs/bob

# ---- renewal ----------------------------------------------------------------

cp good certs/alice/client.pem
ok "cert renew --all works" raftctl cert renew --all
is "renew replaces the certificates, but no CA" \
    "$(sums | diff first - | awk '/^>.*pem$/ { print $4 }' | xargs)" \
    "certs/1/peer.pem certs/1/server.pem certs/alice/client.pem"
is "renew keeps the lifetime" "$(lifetime alice/client.pem)" 30
raftctl cert renew alice --valid 5000d 2>warning
like "a certificate that would outlive the authority causes a warning" \
    "$(cat warning) $(lifetime alice/client.pem)" '*with the authority* 3650'
ok "--force changes the hosts" raftctl cert server --force 1 10.0.0.9
is "both certificates have the new hosts" \
    "$(field 1/peer.pem hosts)$(field 1/server.pem hosts)" \
    '["10.0.0.9"]["10.0.0.9"]'

raftctl cert server --force 1 one.example.org. 'fe80::1%eth0'
is "a certificate has no final dot and no zone" "$(field 1/peer.pem hosts)" \
    '["one.example.org","fe80::1"]'

# ---- the steps of a rotation ------------------------------------------------

trusted() { grep -c BEGIN certs/alice/client-ca.pem; }
refused "switch before begin" 1 "*next step*rotate begin'" rotate switch
cp -R certs/alice old
ok "rotate begin works" raftctl cert rotate begin
is "after begin, both authorities are trusted" "$(trusted)" 2
is "ls shows the step" "$(field authority-trusted.pem rotation)" begin
refused "finish before switch" 1 "*next step*rotate switch'" rotate finish
cp old/client-ca.pem certs/alice
refused "switch after an interrupted begin" 1 "*rotate begin' again*" \
    rotate switch
sums | grep authority >authorities
ok "begin can be repeated" raftctl cert rotate begin
is "a repeated begin keeps the new authority" \
    "$(sums | grep authority)" "$(cat authorities)"
ok "rotate switch works" raftctl cert rotate switch
cp old/client.pem certs/alice
refused "finish after an interrupted switch" 1 "*rotate switch' again*" \
    rotate finish
ok "switch can be repeated" raftctl cert rotate switch
ok "rotate finish works" raftctl cert rotate finish
is "after finish, one authority remains" \
    "$(trusted) $(echo certs/*.pem)" "1 certs/authority.pem"
is "after finish, only new certificates are valid" \
    "$(verifies sslclient 1/client-ca.pem alice/client.pem) \
$(verifies sslclient 1/client-ca.pem ../old/client.pem)" "yes no"

# ---- revocation -------------------------------------------------------------

revoke() { # NAME
	cp -R "certs/$1" "stolen-$1" && raftctl cert revoke "$1"
}
verdict() { # CA FILE
	openssl verify -crl_check -CAfile "certs/$1" "$2" 2>&1 |
	    grep -oE '(revoked|OK)$'
}
for name in bob eve joe; do raftctl cert client $name; done
raftctl cert server 2 10.0.0.2
refused "revoking an unknown name" 1 "*no server or client*" revoke nobody
for name in bob eve 2; do ok "cert revoke $name works" revoke $name; done
raftctl cert renew --all
is "a renewal does not bring them back" "$(cd certs && echo ./*/)" \
    "./1/ ./alice/ ./joe/"
is "servers and clients refuse a revoked server" \
    "$(verdict 1/peer-ca.pem stolen-2/peer.pem) \
$(verdict alice/client-ca.pem stolen-2/server.pem)" "revoked revoked"
raftctl cert client bob
is "the name can get a new certificate" \
    "$(verdict 1/client-ca.pem certs/bob/client.pem)" OK
is "a server's file also lists servers" \
    "$(verdict 1/client-ca.pem stolen-2/server.pem)" revoked
is "a CA file shows other parsers only certificates" \
    "$(grep -h '^-----' certs/*/*-ca.pem | grep -vc CERTIFICATE)" 0
if command -v keytool >/dev/null; then
	is "Java reads a CA file with a list" "$(cat certs/1/*-ca.pem |
	    keytool -printcert | grep -c SHA256:)" 2
else
	skip "Java reads a CA file with a list" "keytool is missing"
fi

# Each way to replace a certificate leaves a valid predecessor.
for step in 'client ann' 'renew ann' 'client --force ann' lost; do
	[ "$step" != lost ] || { rm -r certs/ann; step='client ann'; }
	# shellcheck disable=SC2086 # words
	raftctl cert $step
	cp certs/ann/client.pem "$(mktemp ann.XXXXXX)"
done
rm -r certs/ann
cp certs/1/client-ca.pem earlier.pem
is "revoke gives no warning if it knows all certificates" \
    "$(raftctl cert revoke ann 2>&1; echo $?)" 0
is "all certificates of the name are revoked, and no others" \
    "$(for file in ann.* certs/joe/client.pem; do
	verdict 1/client-ca.pem "$file"; done | xargs)" \
    "revoked revoked revoked revoked OK"
refused "revoking a name twice" 1 "*no server or client*" revoke ann
cat certs/1/client-ca.pem >>earlier.pem
set -- ann.*
is "OpenSSL prefers the newer of two lists" \
    "$(verdict ../earlier.pem "$1")" revoked
is "each revocation increases the number of the list" \
    "$(openssl crl -noout -crlnumber -in certs/1/client-ca.pem)" crlNumber=0x04

# Kill renew before its second rename.
if strace -o /dev/null true 2>/dev/null; then
	raftctl cert client lee
	strace -o /dev/null -e inject=/^rename:signal=KILL:when=2 \
	    raftctl cert renew lee 2>/dev/null
	is "an interrupted renewal leaves the record complete" \
	    "$? $(raftctl cert revoke lee 2>&1)" "137 "
else
	skip "an interrupted renewal" "strace does not work"
fi

# An earlier release records nothing, and has a list for each kind.
for damage in 'rm certs/.kim.issued' 'echo x >>certs/.kim.issued'; do
	raftctl cert client kim
	sh -c "$damage"
	cp certs/kim/client.pem kim.pem
	raftctl cert renew kim
	like "after '$damage', revoke fails" \
	    "$(raftctl cert revoke kim 2>&1; echo $?)" \
	    "*only the known certificates of 'kim'*rotate*1"
	is "it revokes the certificate that renew has found" \
	    "$(verdict 1/client-ca.pem kim.pem)" revoked
	rm certs/.kim.issued
done
set -- certs/*.client.crl
cp "$1" before.crl
raftctl cert client max
revoke max
cp before.crl "$1"
raftctl cert renew 1
is "lists that differ are merged" \
    "$(verdict 1/client-ca.pem stolen-max/client.pem) \
$(openssl crl -noout -text -in "$1" | grep 'Serial Number' | sort | uniq -d)" \
    "revoked "
{ sed '/BEGIN X509 CRL/,$d' earlier.pem; cat "$1"; } >certs/1/client-ca.pem
ok "a rotation accepts a CA file with a plain list" raftctl cert rotate begin
cp -R certs/joe stolen-old-joe
raftctl cert rotate switch
revoke joe
for name in bob eve joe old-joe; do
	is "$name is revoked, also during a rotation" \
	    "$(verdict 1/client-ca.pem stolen-$name/client.pem)" revoked
done
raftctl cert rotate finish
is "the lists end with their authority" \
    "$(grep -c 'BEGIN X509 CRL' certs/1/client-ca.pem)" 1
truncate -s 100 certs/*.client.crl
refused "a damaged list" 65 "*.crl' is damaged*" revoke bob

# ---- an expired authority ---------------------------------------------------

rm -r certs
raftctl cert init --valid 1s
has_expired() { [ "$(field authority.pem days)" -lt 0 ]; }
ok "ls shows an expired authority with negative days" wait_for 20 has_expired
refused "signing with an expired authority" 1 '*has expired*rotate*' client bob
ok "an expired authority can be replaced" sh -ec '
	for step in begin switch finish; do raftctl cert rotate $step; done
	raftctl cert client bob'
end
