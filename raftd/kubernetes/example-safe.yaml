# A cluster of three servers with TLS and Kafka, see raftkit-kubernetes(7).
#
#	kubectl scale raftcluster safe --replicas=5
apiVersion: raftkit.io/v1
kind: RaftCluster
metadata:
  name: safe
spec:
  replicas: 3
  image: localhost/raftkit:latest
  storage: {size: 10Gi}
  safetyMode: safe
  kafka: true
