# A cluster of three servers with status pages, metrics and a gateway for etcd
# clients.  The script "operator" adds new pods to the cluster.  For a new
# cluster, use a RaftCluster instead: raftkit-kubernetes(7).
#
#	kubectl apply -f raftkit.yaml
#	kubectl scale statefulset raftkit --replicas=5
#
# The ports have no access control: any client that reaches them can read and
# write.  The network policy at the end of this file admits only pods of the
# same namespace.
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
        # them.
        args:
        - |
          number=${HOSTNAME##*-}
          first() {
              echo "raftkit-0.raftkit:$1,raftkit-1.raftkit:$1,raftkit-2.raftkit:$1"
          }
          later_pod_has_data() {
              for i in 3 4 5 6 7 8; do
                  raftctl -t 2s -j -s "raftkit-$i.raftkit:7002" status 2>/dev/null &
              done | grep -q '"cluster":"0*[1-9a-f]'
          }
          [ "$number" != 0 ] || until later_pod_has_data; do
              raftctl -t 5s -s "$(first 7002)" init
              # Status 1: a pod already belongs to a cluster.
              [ $? -gt 1 ] || break
              sleep 1
          done &
          exec raftd -n $((number + 1)) -d /data --join "$(first 7001)" --insecure \
              -p 0.0.0.0:7001 --advertise "$HOSTNAME.raftkit:7001" \
              -c 0.0.0.0:7002 --http 0.0.0.0:7003 --gateway 0.0.0.0:2379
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
apiVersion: v1
kind: ServiceAccount
metadata:
  name: raftkit-operator
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: raftkit-operator
rules:
- apiGroups: [apps]
  resources: [statefulsets]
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
