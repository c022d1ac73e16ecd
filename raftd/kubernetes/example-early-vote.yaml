# A cluster that can lose writes, because its learners vote.  Use it only for a
# demonstration, see raftkit-kubernetes(7).
#
# After a scale to 5, the rate keeps pods 3 and 4 learners for an hour.  If pods
# 2, 3 and 4 are then cut off, they elect a second leader.
apiVersion: raftkit.io/v1
kind: RaftCluster
metadata:
  name: early-vote
spec:
  replicas: 3
  image: localhost/raftkit:latest
  storage: {size: 1Gi, keepOnDeletion: false}
  safetyMode: unsafe-early-vote
  reconfigPolicy:
    cooldown: 0s
    rate: {changes: 2, window: 1h}
