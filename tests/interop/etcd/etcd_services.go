// etcd_services.go: replace etcd's test cluster with a running server, for
// etcd's own integration tests of the v3lock and v3election services.
//
// test_etcd_go.sh builds this file with v3lock_grpc_test.go and
// v3election_grpc_test.go from etcd's integration folder.  It passes the
// address of the server in GATEWAY.
package integration

import (
	"context"
	"os"
	"testing"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/etcdserver/api/v3lock/v3lockpb"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
)

type ClusterConfig struct{ Size int }

type ClusterV3 struct{ client *clientv3.Client }

type grpcAPI struct {
	Lease    pb.LeaseClient
	Lock     v3lockpb.LockClient
	Election v3electionpb.ElectionClient
}

// NewClusterV3 connects and deletes all keys left by earlier tests.
func NewClusterV3(t testing.TB, _ *ClusterConfig) *ClusterV3 {
	c, err := clientv3.New(clientv3.Config{
		Endpoints: []string{os.Getenv("GATEWAY")}, DialTimeout: 30 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	if _, err = c.Delete(context.TODO(), "\x00", clientv3.WithFromKey()); err != nil {
		t.Fatal(err)
	}
	return &ClusterV3{c}
}

func (clus *ClusterV3) Client(int) *clientv3.Client  { return clus.client }
func (clus *ClusterV3) RandClient() *clientv3.Client { return clus.client }
func (clus *ClusterV3) Terminate(testing.TB)         { clus.client.Close() }

func toGRPC(c *clientv3.Client) grpcAPI {
	return grpcAPI{pb.NewLeaseClient(c.ActiveConnection()),
		v3lockpb.NewLockClient(c.ActiveConnection()),
		v3electionpb.NewElectionClient(c.ActiveConnection())}
}
