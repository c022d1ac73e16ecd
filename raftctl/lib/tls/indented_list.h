/*
 * indented_list.h - the form in which `raftctl cert` puts a revocation list
 * into a CA file.
 *
 * A list must be in the CA file, because users copy only that file, and earlier
 * releases read no other.  But etcd's client library and Java refuse a CA file
 * with a PEM block that is not a certificate.
 *
 * Those parsers find a block only at the start of a line.  OpenSSL reads a long
 * line in pieces, and treats each piece as a line.  The two boundaries of the
 * list therefore begin after exactly one piece:
 *
 *	NOTE, spaces			-----BEGIN X509 CRL-----
 *	base64
 *	base64, spaces			-----END X509 CRL-----
 *
 * NOTE: OpenSSL does not document the length of a piece.  authority.c therefore
 * also finds these lists by their note, and refuses a damaged one.
 */
#ifndef RAFTCTL_LIB_TLS_INDENTED_LIST_H
#define RAFTCTL_LIB_TLS_INDENTED_LIST_H

#define INDENTED_LIST_COLUMN 254 /* LINESIZE - 1 in OpenSSL's pem_lib.c */
#define INDENTED_LIST_NOTE "# raftkit revocation list: keep the spaces"
#define INDENTED_LIST_BEGIN "-----BEGIN X509 CRL-----"
#define INDENTED_LIST_END "-----END X509 CRL-----"

#endif
