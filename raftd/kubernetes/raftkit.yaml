# A cluster of three servers with status pages, metrics and a gateway for etcd
# clients.  The script "operator" adds new pods to the cluster.  For a new
# cluster, use a RaftCluster instead: raftkit-kubernetes(7).
#
# The servers share a certificate for TLS between them:
#
#	raftctl cert init
#	raftctl cert server --valid 3000d pods $(seq -f raftkit-%g.raftkit 0 8)
#	kubectl create secret generic raftkit-peers \
#	    --from-file certs/pods/peer.pem --from-file certs/pods/peer-ca.pem
#	kubectl apply -f raftkit.yaml
#	kubectl scale statefulset raftkit --replicas=5
#
# The ports for clients have no TLS: any client that reaches them can read and
# write.  The network policy at the end of this file admits only pods of the
# same namespace.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: raftkit-operator
---
apiVersion: v1
kind: Service
metadata:
  name: raftkit
  labels: {app: raftkit}
spec:
  clusterIP: None
  # Servers must resolve each other's names before any of them is ready.
  publishNotReadyAddresses: true
  selector: {app: raftkit}
  ports:
  - {name: peer, port: 7001}
  - {name: client, port: 7002}
  - {name: http, port: 7003}
  - {name: etcd, port: 2379}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: raftkit
  labels: {app: raftkit}
spec:
  serviceName: raftkit
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: raftkit}
  template:
    metadata:
      labels: {app: raftkit}
    spec:
      serviceAccountName: raftkit-operator
      terminationGracePeriodSeconds: 30
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm:
              topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: raftkit}
      containers:
      - name: raftd
        image: raftkit
        command: [sh, -c]
        # Pod 0 runs `raftctl init`, which founds a cluster only if the first
        # three pods are empty.  Later pods wait until the operator has added
        # them.  Kubernetes replaces two dollar signs by one, hence ${$}.
        args:
        - |
          number=${HOSTNAME##*-}
          volume=/data
          certs=/certs
          id=$(cat "$volume/id" 2>/dev/null || echo $((number + 1)))
          case $POD_IP in
          *:*) any='[::]' ;;
          *) any=0.0.0.0 ;;
          esac
          first() {
              echo "raftkit-0.raftkit:$1,raftkit-1.raftkit:$1,raftkit-2.raftkit:$1"
          }

          # Print "true" or "false", or nothing if the pod does not answer.
          has_data() { # POD
              raftctl -t 2s -j -s "$1.raftkit:7002" status 2>/dev/null |
                  jq '.cluster | test("[^0]")'
          }
          # A pod that is down can have data, so look for claims, not for pods.
          later_volumes_are_empty() {
              claims=$(kubectl get pvc --ignore-not-found -o name \
                  data-raftkit-3 data-raftkit-4 data-raftkit-5 \
                  data-raftkit-6 data-raftkit-7 data-raftkit-8) || return
              for claim in $claims; do
                  [ "$(has_data "${claim#*data-}")" != false ] || continue
                  echo "pod: not founding a cluster: $claim can have data;" \
                      "start its pod, or delete the claim if you do not need it" >&2
                  return 1
              done
          }
          found() {
              until raftctl -t 1s -s "$(first 7002)" wait leader >/dev/null 2>&1; do
                  # With data in pod 0, init can only complete an earlier init.
                  own=$(has_data raftkit-0)
                  if [ "$own" = true ] || { [ -n "$own" ] && later_volumes_are_empty; }; then
                      raftctl -t 5s -s "$(first 7002)" init
                      # Status 1: a pod already belongs to a cluster.
                      [ $? -gt 1 ] || break
                  fi
                  sleep 1
              done
          }

          # If the cluster has removed this server permanently, set $next to the
          # first free ID of this pod, as the operator does.
          is_removed() {
              next=$(raftctl -t 2s -j -s "$(first 7002)" status 2>/dev/null |
                  jq --argjson id "$id" 'select(.config.index <= .commit).config as $c |
                      $id | until(IN($c.members[].id) or
                          (. > $c.removed_floor and (IN($c.removed[]) | not)); . + 10)')
              [ "${next:-$id}" != "$id" ]
          }
          replace_server() {
              aside=$volume/quarantine/server-$id-$(date +%s)
              for file in "$volume"/*; do
                  case ${file##*/} in '*' | id | lost+found | quarantine) continue ;; esac
                  mkdir -p "$aside" && mv -v "$file" "$aside" >&2 || return
              done
              echo "pod: server $id was removed: continuing as server $next" >&2
              id=$next
              echo "$id" >"$volume/id.new" && sync -f "$volume" &&
                  mv "$volume/id.new" "$volume/id" && sync "$volume"
          }

          ! is_removed || replace_server || exit 74
          { until is_removed; do sleep 5; done; kill ${$}; } &
          [ "$number" != 0 ] || found &
          exec raftd -n "$id" -d "$volume" --join "$(first 7001)" \
              -p "$any:7001" --advertise "$HOSTNAME.raftkit:7001" \
              --peer-tls-ca "$certs/peer-ca.pem" \
              --peer-tls-cert "$certs/peer.pem" --peer-tls-key "$certs/peer.pem" \
              --insecure -c "$any:7002" --http "$any:7003" --gateway "$any:2379"
        env:
        - name: POD_IP
          valueFrom: {fieldRef: {fieldPath: status.podIP}}
        ports:
        - {name: peer, containerPort: 7001}
        - {name: client, containerPort: 7002}
        - {name: http, containerPort: 7003}
        - {name: etcd, containerPort: 2379}
        readinessProbe:
          httpGet: {path: /readyz, port: http}
          periodSeconds: 5
        livenessProbe:
          httpGet: {path: /livez, port: http}
          periodSeconds: 10
          failureThreshold: 30
        resources:
          requests: {cpu: 500m, memory: 1Gi}
          limits: {memory: 2Gi}
        volumeMounts:
        - {name: data, mountPath: /data}
        - {name: certs, mountPath: /certs}
      volumes:
      - name: certs
        secret: {secretName: raftkit-peers, defaultMode: 288} # 0440
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests: {storage: 10Gi}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: raftkit
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: raftkit}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: raftkit-operator
  labels: {app: raftkit-operator}
spec:
  replicas: 1
  selector:
    matchLabels: {app: raftkit-operator}
  template:
    metadata:
      labels: {app: raftkit-operator}
    spec:
      serviceAccountName: raftkit-operator
      containers:
      - name: operator
        image: raftkit
        command: [/usr/share/raftkit/kubernetes/operator, raftkit]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: raftkit-operator
rules:
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get]
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  resourceNames: [data-raftkit-3, data-raftkit-4, data-raftkit-5,
                  data-raftkit-6, data-raftkit-7, data-raftkit-8]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: raftkit-operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: raftkit-operator
subjects:
- kind: ServiceAccount
  name: raftkit-operator
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: raftkit
spec:
  podSelector:
    matchLabels: {app: raftkit}
  ingress:
  - from:
    - podSelector: {}
