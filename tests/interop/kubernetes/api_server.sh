#!/bin/sh
# api_server.sh: start etcd and the API server of Kubernetes at port 6443.
#
# Source it after fetched.sh, certificates.sh and own_network.  It changes to
# $T, and makes kubectl the administrator.  The authority is in ca.pem, and the
# operator's token is "operator-token".
#
#	start_controllers NAME,...	start these controllers
#	start_api_server URL,...	start the API server again, with this
#					store; $api_server is its process ID

# The API server cannot advertise a loopback address.
ip address add 10.99.0.1/32 dev lo
cd "$T" || exit 71
export HOME="$T" KUBECONFIG="$T/admin.conf"

{
	authority ca
	certificate ca api IP:127.0.0.1
} 2>openssl.log
cat >tokens <<TOKENS
admin,admin,1,"system:masters"
operator-token,system:serviceaccount:raftkit-system:raftd-operator,2
TOKENS
cat >admin.conf <<CONFIG
apiVersion: v1
kind: Config
clusters: [{name: k, cluster: {server: "https://127.0.0.1:6443",
    certificate-authority: ca.pem}}]
users: [{name: u, user: {token: admin}}]
contexts: [{name: c, context: {cluster: k, user: u}}]
current-context: c
CONFIG

etcd --data-dir etcd --listen-client-urls http://127.0.0.1:2379 \
    --advertise-client-urls http://127.0.0.1:2379 >etcd.log 2>&1 &
child $!

start_api_server() { # URL,...
	kube-apiserver --bind-address 127.0.0.1 --secure-port 6443 \
	    --advertise-address 10.99.0.1 --etcd-servers "$1" \
	    --tls-cert-file api.pem --tls-private-key-file api.key \
	    --token-auth-file tokens --authorization-mode RBAC \
	    --enable-admission-plugins OwnerReferencesPermissionEnforcement \
	    --disable-admission-plugins ServiceAccount \
	    --service-account-issuer https://kubernetes \
	    --service-account-key-file api.pem \
	    --service-account-signing-key-file api.key \
	    --service-cluster-ip-range 10.98.0.0/16 >>api.log 2>&1 &
	api_server=$!
	child $api_server
	if ! ok "the API server is ready" wait_for 120 curl -sf --noproxy '*' \
	    --cacert ca.pem -H 'Authorization: Bearer admin' \
	    https://127.0.0.1:6443/readyz; then
		show api.log
		end
	fi
}
start_api_server http://127.0.0.1:2379

start_controllers() { # NAME,...
	kube-controller-manager --kubeconfig admin.conf --secure-port 0 \
	    --leader-elect=false --kube-api-qps 200 --controllers "$1" \
	    --controller-start-interval 0s >controllers.log 2>&1 &
	child $!
}
