# The custom resource RaftCluster, see raftkit-kubernetes(7).
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: raftclusters.raftkit.io
spec:
  group: raftkit.io
  scope: Namespaced
  names: {kind: RaftCluster, plural: raftclusters, singular: raftcluster,
          shortNames: [raft]}
  versions:
  - name: v1
    served: true
    storage: true
    subresources:
      status: {}
      scale:
        specReplicasPath: .spec.replicas
        statusReplicasPath: .status.replicas
        labelSelectorPath: .status.selector
    additionalPrinterColumns:
    - name: Ready
      type: string
      jsonPath: .status.conditions[?(@.type=="Ready")].status
    - {name: Phase, type: string, jsonPath: .status.phase}
    - {name: Leader, type: string, jsonPath: .status.leader}
    - {name: Voters, type: integer, jsonPath: .status.voters}
    - {name: In-Sync, type: integer, jsonPath: .status.inSync}
    - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
    - {name: Step, type: string, jsonPath: .status.step}
    schema:
      openAPIV3Schema:
        type: object
        description: A raftkit cluster.
        required: [spec]
        x-kubernetes-validations:
        - rule: self.metadata.name.matches('^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$')
          message: the name must begin with a letter, and have at most 40
            lower-case letters, digits and hyphens
        - rule: '!has(self.spec.restoreFrom) || !has(oldSelf.status) ||
            !has(oldSelf.status.clusterId) ||
            size(oldSelf.status.clusterId) == 0 ||
            has(oldSelf.spec.restoreFrom) &&
            oldSelf.spec.restoreFrom.source == self.spec.restoreFrom.source'
          message: restoreFrom cannot replace the data of an existing cluster;
            create a new resource
        properties:
          spec:
            type: object
            required: [image]
            x-kubernetes-validations:
            - rule: '!has(self.kafkaExternalAddresses) || self.kafka &&
                size(self.kafkaExternalAddresses) >= self.replicas'
              message: kafkaExternalAddresses needs kafka, and an address for
                each replica
            - rule: self.tls.enabled ||
                !has(self.accessRules) && !has(self.tls.clients)
              message: accessRules and tls.clients need TLS
            properties:
              replicas:
                description: The number of servers. 0 stops all pods, and keeps
                  the members and their data.
                type: integer
                minimum: 0
                maximum: 9
                default: 3
              image:
                description: The container image of the servers.
                type: string
                minLength: 1
              confirmedImage:
                description: Set this to the value of image to allow the
                  features of a new release. The previous image can then no
                  longer run the cluster.
                type: string
              storage:
                type: object
                default: {}
                x-kubernetes-validations:
                - rule: has(self.className) == has(oldSelf.className) &&
                    (!has(self.className) || self.className == oldSelf.className)
                  message: className cannot be changed
                properties:
                  size:
                    description: The size of each volume. It can only grow.
                    type: string
                    pattern: '^[1-9][0-9]*(\.[0-9]+)?[MGTP]i?$'
                    default: 10Gi
                  className:
                    description: The storage class of the volumes.
                    type: string
                    maxLength: 253
                  keepOnDeletion:
                    description: Keep the claims when the resource is deleted.
                    type: boolean
                    default: true
                  labels:
                    description: Further labels of the claims.
                    type: object
                    maxProperties: 64
                    additionalProperties: &label-value
                      type: string
                      maxLength: 63
                      pattern: '^([a-zA-Z0-9]([-_.a-zA-Z0-9]*[a-zA-Z0-9])?)?$'
                    x-kubernetes-validations: &key-rules
                    - rule: self.all(key, key.matches('^([a-z0-9][-.a-z0-9]{0,252}/)?[a-zA-Z0-9]([-_.a-zA-Z0-9]{0,61}[a-zA-Z0-9])?$'))
                      message: a key must be a name with an optional prefix, such
                        as example.org/team
                    - rule: self.all(key, !key.matches('^(raftkit[.]io/.*|app[.]kubernetes[.]io/(name|instance))$'))
                      message: the operator sets the keys raftkit.io/*,
                        app.kubernetes.io/name and app.kubernetes.io/instance
                  annotations:
                    description: Further annotations of the claims.
                    type: object
                    maxProperties: 64
                    additionalProperties: {type: string}
                    x-kubernetes-validations: *key-rules
              service:
                description: The Service NAME, which gives the pods their names.
                type: object
                properties:
                  labels:
                    description: Further labels of the Service.
                    type: object
                    maxProperties: 64
                    additionalProperties: *label-value
                    x-kubernetes-validations: *key-rules
                  annotations:
                    description: Further annotations of the Service.
                    type: object
                    maxProperties: 64
                    additionalProperties: {type: string}
                    x-kubernetes-validations: *key-rules
              clientService:
                description: The Service NAME-client.
                type: object
                properties:
                  labels:
                    description: Further labels of the Service.
                    type: object
                    maxProperties: 64
                    additionalProperties: *label-value
                    x-kubernetes-validations: *key-rules
                  annotations:
                    description: Further annotations of the Service.
                    type: object
                    maxProperties: 64
                    additionalProperties: {type: string}
                    x-kubernetes-validations: *key-rules
              paused:
                description: Change nothing, and only report the status.
                type: boolean
                default: false
              safetyMode:
                description: The unsafe modes break a rule of Raft, and lose
                  writes. Use them only for demonstrations.
                type: string
                enum: [safe, unsafe-early-vote, unsafe-no-joint]
                default: safe
              reconfigPolicy:
                description: Limits for changes of the servers.
                type: object
                default: {}
                properties:
                  cooldown:
                    description: The shortest time between two changes, such
                      as 5s or 1h30m.
                    type: string
                    pattern: '^[0-9]{1,6}(ms|(s|(m|(h|d([0-9]{1,6}h)?)([0-9]{1,6}m)?)([0-9]{1,6}s)?)([0-9]{1,6}ms)?)$'
                    default: 5s
                  rate:
                    description: The most changes within a time.
                    type: object
                    required: [changes, window]
                    properties:
                      changes: {type: integer, minimum: 1, maximum: 64}
                      window:
                        type: string
                        pattern: '^[1-9][0-9]{0,5}(ms|(s|(m|(h|d([0-9]{1,6}h)?)([0-9]{1,6}m)?)([0-9]{1,6}s)?)([0-9]{1,6}ms)?)$'
                  catchUpEntries:
                    description: A learner becomes a voter only if it lacks at
                      most this many entries.
                    type: integer
                    minimum: 0
              tls:
                type: object
                default: {}
                properties:
                  enabled:
                    description: Encrypt all connections, and admit only clients
                      with a certificate, or with a password if the setting
                      kafka-login or gateway-login allows that.
                    type: boolean
                    default: true
                    x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: TLS cannot be switched on or off in a running
                        cluster
                  validity:
                    description: The lifetime of the certificates. It begins
                      with days or hours, such as 365d or 1h30m.
                    type: string
                    pattern: '^[1-9][0-9]{0,3}(h|d([0-9]{1,4}h)?)([0-9]{1,4}m)?([0-9]{1,4}s)?$'
                    default: 365d
                  extraNames:
                    description: Further DNS names and IP addresses in the
                      certificates of the servers.
                    type: array
                    maxItems: 16
                    x-kubernetes-list-type: set
                    items:
                      type: string
                      maxLength: 253
                      pattern: '^[*:a-zA-Z0-9][-_.:a-zA-Z0-9]*$'
                  clients:
                    description: The applications that get a certificate, each
                      in a Secret NAME-client-APPLICATION.
                    type: array
                    maxItems: 64
                    x-kubernetes-list-type: set
                    items:
                      type: string
                      maxLength: 63
                      pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$'
                      x-kubernetes-validations:
                      - rule: "!self.matches('^(admin|pod[0-8])$')"
                        message: the names admin and pod0 to pod8 are reserved
              accessRules:
                description: The rules of raftd.access(5). The operator adds
                  its own. Without this field, it keeps the stored rules.
                type: string
                maxLength: 200000
              kafka:
                description: Serve Kafka clients at port 9092.
                type: boolean
                default: false
              kafkaExternalAddresses:
                description: The HOST:PORT at which Kafka clients outside the
                  Kubernetes cluster reach port 9094 of each pod, in the order
                  of the pods.
                type: array
                maxItems: 9
                items:
                  type: string
                  maxLength: 127
                  pattern: '^(\[[.:0-9a-fA-F]+\]|[a-zA-Z0-9][-_.a-zA-Z0-9]*):([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])$'
              settings:
                description: Further settings of raftd.conf(5).
                type: object
                maxProperties: 100
                additionalProperties:
                  x-kubernetes-int-or-string: true
                  pattern: '^[^\r\n]*$'
                x-kubernetes-validations:
                - rule: self.all(key, key.matches('^[a-z][-a-z]{0,39}$'))
                  message: the name of a setting has lower-case letters and
                    hyphens
                - rule: self.all(key, !key.matches('^(id|name|dir|peer|advertise|client|http|gateway|kafka|bootstrap|join|cluster|insecure.*|.*-tls-.*|unsafe-early-vote|unsafe-no-joint)$'))
                  message: the operator sets the ID, the directory, the
                    addresses, TLS and the safety mode
              podTemplate:
                description: Merged into the template of the pods. The container
                  of the server is named raftd, and the init container restore.
                  Its author can run any pod in the namespace.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              backup:
                type: object
                required: [schedule, target]
                properties:
                  schedule:
                    description: The schedule, in the format of a CronJob.
                    type: string
                  target:
                    description: s3://BUCKET/PREFIX or claim://CLAIM/DIRECTORY
                    type: string
                    pattern: '^(s3|claim)://[^/]+'
                  secretName:
                    description: A Secret with the AWS_ variables of
                      raftsnap(8).
                    type: string
                  streams:
                    description: Include the stream groups, and therefore the
                      Kafka topics.
                    type: boolean
                    default: true
                  keep:
                    description: The number of backups to keep in a claim.
                    type: integer
                    minimum: 1
                    default: 7
                  podTemplate:
                    description: Merged into the template of the backup pods.
                      Their container is named backup.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
              restoreFrom:
                description: The backup with which a new cluster begins.
                type: object
                required: [source]
                properties:
                  source:
                    description: s3://BUCKET/KEY or claim://CLAIM/FILE
                    type: string
                    pattern: '^(s3|claim)://[^/]+/.'
                  partial:
                    description: Accept a backup that lacks groups, like the
                      option --partial of raftsnap(8).
                    type: boolean
                  secretName:
                    description: A Secret with the AWS_ variables of
                      raftsnap(8).
                    type: string
          status:
            type: object
            # Flux treats a resource without a status as up to date.
            default: {observedGeneration: -1}
            properties:
              observedGeneration: {type: integer, format: int64}
              phase:
                type: string
                enum: [Creating, Running, Reconfiguring, Updating, Degraded,
                       Stopped]
              step:
                description: What the operator does, or waits for.
                type: string
              clusterId: {type: string}
              epoch:
                description: The number of recoveries after a lost majority.
                type: integer
              level:
                description: The feature level of the cluster.
                type: integer
              leader:
                description: The pod of the leader of group 1.
                type: string
              jointState:
                type: string
                enum: [Stable, Joint, Committing]
              voters: {type: integer}
              inSync:
                description: The number of voters that are in sync.
                type: integer
              members:
                type: array
                items:
                  type: object
                  properties:
                    id: {type: integer, format: int64}
                    pod: {type: string}
                    role: {type: string}
                    inSync: {type: boolean}
                    lag:
                      description: The entries that the member lacks, or 0 if it
                        is in sync.
                      type: integer
                      format: int64
              replicas:
                description: The number of pods.
                type: integer
              selector: {type: string}
              conditions:
                type: array
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [type]
                items:
                  type: object
                  required: [type, status]
                  properties:
                    type: {type: string}
                    status: {type: string, enum: ["True", "False", Unknown]}
                    reason: {type: string}
                    message: {type: string}
                    lastTransitionTime: {type: string, format: date-time}
                    observedGeneration: {type: integer, format: int64}
