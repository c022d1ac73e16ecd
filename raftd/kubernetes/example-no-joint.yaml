# A cluster that can lose writes, because it changes its voters in one step.  Use
# it only for a demonstration, see raftkit-kubernetes(7).
#
# After a scale to 5, the rate keeps pods 3 and 4 learners.  Remove the rate to
# promote them.  If pods 0 and 1 miss that change, they elect a second leader.
apiVersion: raftkit.io/v1
kind: RaftCluster
metadata:
  name: no-joint
spec:
  replicas: 3
  image: localhost/raftkit:latest
  storage: {size: 1Gi, keepOnDeletion: false}
  safetyMode: unsafe-no-joint
  reconfigPolicy:
    cooldown: 0s
    rate: {changes: 2, window: 1h}
