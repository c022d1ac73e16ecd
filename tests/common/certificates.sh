#!/bin/sh
# certificates.sh: create certificates for TLS tests.  Source it after lib.sh.
# Each function writes NAME.pem and NAME.key to the current directory.
#
#	authority NAME [DAYS]
#		create a self-signed CA
#	certificate AUTHORITY NAME WHERE [DAYS]
#		create a server or client certificate; WHERE is its
#		subjectAltName, for example IP:127.0.0.1
#	titled AUTHORITY NAME SUBJECT
#		create a client certificate with this subject; the common name
#		may exceed the usual limit of 64 characters
#	below AUTHORITY NAME
#		create an intermediate CA
#	between AUTHORITY NAME FROM UNTIL EXTENSION...
#		create a certificate whose dates are words for date(1), such as
#		-3days; keep an existing key; a root is its own authority;
#		$subject overrides the subject
#	revocations AUTHORITY [NAME...]
#		print a list that revokes these certificates

authority() {
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 \
	    -nodes -days "${2-30}" -subj "/CN=$1" -keyout "$1.key" \
	    -out "$1.pem"
}
signed() { # AUTHORITY NAME EXTENSION [DAYS [SUBJECT]]
	openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 \
	    -nodes -subj "${5-/CN=$2}" -keyout "$2.key" -out "$2.csr"
	echo "$3" >"$2.ext"
	openssl x509 -req -in "$2.csr" -extfile "$2.ext" -days "${4-30}" \
	    -CA "$1.pem" -CAkey "$1.key" -CAcreateserial -out "$2.pem"
}
certificate() {
	signed "$1" "$2" "subjectAltName=$3" "${4-30}"
}
titled() {
	printf '%s\n' 'openssl_conf = all' '[all]' 'stbl_section = text' \
	    '[text]' 'commonName = min:1, max:200' '[req]' \
	    'distinguished_name = dn' '[dn]' >titled.cnf
	OPENSSL_CONF=$PWD/titled.cnf \
	    signed "$1" "$2" subjectAltName=DNS:client 30 "$3"
}
below() {
	signed "$1" "$2" basicConstraints=critical,CA:TRUE
}
between() (
	by=$1 name=$2 from=$3 until=$4
	shift 4
	signer="-cert $by.pem"
	[ "$by" != "$name" ] || signer=-selfsign
	printf '%s\n' '[ca]' 'default_ca = own' '[own]' 'database = index.txt' \
	    'new_certs_dir = .' 'rand_serial = yes' 'default_md = sha256' \
	    'policy = any' '[any]' '[more]' 'subjectKeyIdentifier = hash' \
	    "$@" >between.cnf
	: >index.txt
	[ -e "$name.key" ] || openssl genpkey -algorithm EC \
	    -pkeyopt ec_paramgen_curve:P-256 -out "$name.key"
	openssl req -new -key "$name.key" -subj "${subject:-/CN=$name}" \
	    -out "$name.csr"
	# shellcheck disable=SC2086 # words
	openssl ca -config between.cnf -batch -notext -preserveDN $signer \
	    -keyfile "$by.key" -extensions more -in "$name.csr" \
	    -startdate "$(date -u -d "$from" +%y%m%d%H%M%SZ)" \
	    -enddate "$(date -u -d "$until" +%y%m%d%H%M%SZ)" -out "$name.pem"
)
revocations() (
	printf '%s\n' '[ca]' 'default_ca = own' '[own]' 'database = index.txt' \
	    'default_md = sha256' 'default_crl_days = 1' "certificate = $1.pem" \
	    "private_key = $1.key" >list.cnf
	: >index.txt
	shift
	for name; do
		openssl ca -config list.cnf -revoke "$name.pem" >&2 || exit
	done
	openssl ca -config list.cnf -gencrl
)
