# The operator for all RaftClusters, see raftkit-kubernetes(7).
# install.yaml consists of crd.yaml and controller.yaml.  Replace the name of
# the image with your own.
#
# To install or upgrade the operator:  kubectl apply -f install.yaml
# To remove it and keep the clusters:  kubectl delete -f controller.yaml
#
# Delete unwanted clusters before you remove the operator.  The deletion of a
# cluster with `keepOnDeletion: false` waits for it.
#
# WARNING: `kubectl delete -f install.yaml` also deletes the definition of
# RaftCluster.  Kubernetes then deletes ALL clusters in all namespaces.
---
apiVersion: v1
kind: Namespace
metadata:
  name: raftkit-system
  labels: {pod-security.kubernetes.io/enforce: restricted}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: raftd-operator, namespace: raftkit-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: raftd-operator}
rules:
- {apiGroups: [raftkit.io], resources: [raftclusters], verbs: [get, list, patch]}
- {apiGroups: [raftkit.io], resources: [raftclusters/status], verbs: [patch]}
# OpenShift requires this right for an owner reference that blocks the deletion
# of its owner, and the right to delete an object for a change of its owner.
- {apiGroups: [raftkit.io], resources: [raftclusters/finalizers], verbs: [update]}
- {apiGroups: [""], resources: [pods], verbs: [list, patch, delete]}
# The log of a new pod says whether its volume is empty.
- {apiGroups: [""], resources: [pods/log], verbs: [get]}
- {apiGroups: [""], resources: [pods/eviction], verbs: [create]}
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [list, create, patch, delete]
- apiGroups: [""]
  resources: [services, secrets]
  verbs: [get, create, patch, delete]
- {apiGroups: [""], resources: [events], verbs: [create]}
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get, create, patch, delete]
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [get, list, create, patch, delete]
- {apiGroups: [batch], resources: [cronjobs], verbs: [get, create, patch, delete]}
- {apiGroups: [batch], resources: [jobs], verbs: [get, list, delete]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: raftd-operator}
roleRef:
  {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: raftd-operator}
subjects:
- {kind: ServiceAccount, name: raftd-operator, namespace: raftkit-system}
---
# A RaftCluster can run any pod and read any Secret in its namespace.  So only
# the roles admin and edit, which have these rights already, may write one.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: raftcluster-edit
  labels:
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
rules:
- apiGroups: [raftkit.io]
  resources: [raftclusters]
  verbs: [get, list, watch, create, update, patch, delete, deletecollection]
- apiGroups: [raftkit.io]
  resources: [raftclusters/scale]
  verbs: [get, update, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: raftcluster-view
  labels:
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
- apiGroups: [raftkit.io]
  resources: [raftclusters, raftclusters/status, raftclusters/scale]
  verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: raftd-operator, namespace: raftkit-system}
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get, create, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: raftd-operator, namespace: raftkit-system}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: raftd-operator}
subjects:
- {kind: ServiceAccount, name: raftd-operator, namespace: raftkit-system}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: raftd-operator, namespace: raftkit-system}
spec:
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: raftd-operator}
  template:
    metadata:
      labels: {app.kubernetes.io/name: raftd-operator}
    spec:
      serviceAccountName: raftd-operator
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
      - name: operator
        image: localhost/raftkit:latest
        command: [/usr/lib/raftkit/raftd-operator]
        env:
        - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        - {name: OPERATOR_HTTP, value: "[$(POD_IP)]:7003"}
        ports:
        - {name: http, containerPort: 7003}
        readinessProbe:
          httpGet: {path: /readyz, port: http}
          periodSeconds: 2
          timeoutSeconds: 5
        livenessProbe:
          httpGet: {path: /livez, port: http}
          timeoutSeconds: 5
          failureThreshold: 6
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        resources:
          requests: {cpu: 50m, memory: 64Mi}
          limits: {memory: 512Mi}
        volumeMounts:
        - {name: tmp, mountPath: /tmp}
      volumes:
      # The private keys of the clusters are written here for a moment.
      - {name: tmp, emptyDir: {medium: Memory}}
