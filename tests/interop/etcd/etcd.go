// etcd.go: test a local server with etcd's Go client and its concurrency
// package.
//
//	etcd HOST:PORT			print "all of it" if all checks pass
//	etcd HOST:PORT leaderless	check a server that has no leader
//	etcd HOST:PORT,... rolling	write, watch and renew until stdin ends
//	etcd HOST:PORT blocked		do the same while 127.0.0.1 is blocked
//	etcd HOST:PORT large		send many large puts at once
//
// The build needs only Debian packages, like tests/bench/etcdload.go.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	"go.etcd.io/etcd/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/etcdserver/api/v3lock/v3lockpb"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"google.golang.org/grpc"
)

func check(what string, err error) {
	if err != nil {
		fmt.Printf("%s: %v\n", what, err)
		os.Exit(1)
	}
}

func must(what string, ok bool) {
	if !ok {
		fmt.Println(what + ": it is not so")
		os.Exit(1)
	}
}

func keys(ctx context.Context, c *clientv3.Client) {
	put, err := c.Put(ctx, "go/a", "1")
	check("put", err)
	_, err = c.Put(ctx, "go/b", "2")
	check("put", err)
	get, err := c.Get(ctx, "go/", clientv3.WithPrefix(),
		clientv3.WithSort(clientv3.SortByKey, clientv3.SortDescend))
	check("get", err)
	must("a sorted prefix get returns both keys", get.Count == 2 && string(get.Kvs[0].Value) == "2")
	old, err := c.Get(ctx, "go/b", clientv3.WithRev(put.Header.Revision))
	check("get at an old revision", err)
	must("a key does not exist before its first put", len(old.Kvs) == 0)
	txn, err := c.Txn(ctx).
		If(clientv3.Compare(clientv3.Value("go/a"), "=", "1"),
			clientv3.Compare(clientv3.CreateRevision("go/c"), "=", 0)).
		Then(clientv3.OpPut("go/c", "3"), clientv3.OpGet("go/", clientv3.WithPrefix())).
		Else(clientv3.OpGet("go/a")).Commit()
	check("txn", err)
	must("a txn sees its own put", txn.Succeeded &&
		txn.Responses[1].GetResponseRange().Count == 3)
	_, err = c.Get(ctx, "go/a", clientv3.WithRev(1<<40))
	must("a future revision returns ErrFutureRev", err == rpctypes.ErrFutureRev)
	for _, depth := range []int{5, 20} {
		op := clientv3.OpGet("go/a")
		for i := 0; i < depth; i++ {
			op = clientv3.OpTxn(nil, []clientv3.Op{op}, nil)
		}
		_, err = c.Do(ctx, op)
		must("a deeply nested transaction fails with 'too deep'",
			err != nil && strings.Contains(err.Error(), "too deep"))
	}
}

// transactions updates one key from several concurrent STM transactions.
func transactions(ctx context.Context, c *clientv3.Client) {
	const writers, rounds = 4, 5
	done := make(chan error)
	for i := 0; i < writers; i++ {
		go func() {
			var err error
			for j := 0; j < rounds && err == nil; j++ {
				_, err = concurrency.NewSTM(c, func(s concurrency.STM) error {
					s.Put("go/stm", s.Get("go/stm")+"x")
					return nil
				}, concurrency.WithAbortContext(ctx))
			}
			done <- err
		}()
	}
	for i := 0; i < writers; i++ {
		check("stm", <-done)
	}
	get, err := c.Get(ctx, "go/stm")
	check("get", err)
	must("no STM update is lost", len(get.Kvs[0].Value) == writers*rounds)
}

// snapshots checks that a transaction reads all keys at the revision of its
// first read, despite concurrent writes.
func snapshots(ctx context.Context, c *clientv3.Client) {
	for _, key := range []string{"go/one", "go/two"} {
		_, err := c.Put(ctx, key, "old")
		check("put", err)
	}
	var seen []string
	_, err := concurrency.NewSTM(c, func(s concurrency.STM) error {
		one := s.Get("go/one")
		if len(seen) == 0 {
			_, err := c.Put(ctx, "go/two", "new")
			check("put in between", err)
		}
		seen = append(seen, one+s.Get("go/two"))
		return nil
	}, concurrency.WithAbortContext(ctx), concurrency.WithIsolation(concurrency.Serializable))
	check("stm of two keys", err)
	must("STM reads both keys at one revision", seen[0] == "oldold")
	must("STM retries after a key has changed", seen[len(seen)-1] == "oldnew")
}

func leases(ctx context.Context, c *clientv3.Client) {
	lease, err := c.Grant(ctx, 3)
	check("grant", err)
	_, err = c.Put(ctx, "go/leased", "x", clientv3.WithLease(lease.ID))
	check("put with a lease", err)
	alive, stop := context.WithCancel(ctx)
	answers, err := c.KeepAlive(alive, lease.ID)
	check("keep alive", err)
	// Five responses take longer than the TTL of the lease.
	for i := 0; i < 5; i++ {
		answer, ok := <-answers
		must("keep-alive renews the lease", ok && answer.TTL == 3)
	}
	events := c.Watch(ctx, "go/leased")
	stop()
	event, ok := <-events
	must("a lease expires without keep-alive", ok && event.Err() == nil &&
		event.Events[0].Type == clientv3.EventTypeDelete)
	_, err = c.KeepAliveOnce(ctx, lease.ID)
	must("an expired lease is not found", err == rpctypes.ErrLeaseNotFound)
}

func session(c *clientv3.Client) *concurrency.Session {
	s, err := concurrency.NewSession(c, concurrency.WithTTL(60))
	check("session", err)
	return s
}

func mutex(ctx context.Context, c *clientv3.Client) {
	one, two := session(c), session(c)
	first := concurrency.NewMutex(one, "go/mutex")
	second := concurrency.NewMutex(two, "go/mutex")
	check("lock", first.Lock(ctx))
	locked := make(chan error)
	go func() { locked <- second.Lock(ctx) }()
	select {
	case <-locked:
		must("the second client waits for the mutex", false)
	case <-time.After(200 * time.Millisecond):
	}
	check("unlock", first.Unlock(ctx))
	check("lock by the second client", <-locked)
	txn, err := c.Txn(ctx).If(second.IsOwner()).Then(clientv3.OpGet("go/a")).Commit()
	check("txn of the owner", err)
	must("IsOwner is true for the holder of the mutex", txn.Succeeded)
	check("end of a session", two.Close())
	check("lock after the holder's session is closed", first.Lock(ctx))
	check("end of a session", one.Close())
}

func election(ctx context.Context, c *clientv3.Client) {
	one, two := session(c), session(c)
	first := concurrency.NewElection(one, "go/election")
	second := concurrency.NewElection(two, "go/election")
	seen := concurrency.NewElection(two, "go/election").Observe(ctx)
	check("campaign", first.Campaign(ctx, "first"))
	must("an observer sees the first leader", string((<-seen).Kvs[0].Value) == "first")
	elected := make(chan error)
	go func() { elected <- second.Campaign(ctx, "second") }()
	check("proclaim", first.Proclaim(ctx, "again"))
	must("an observer sees the proclaimed value", string((<-seen).Kvs[0].Value) == "again")
	check("resign", first.Resign(ctx))
	check("campaign of the second candidate", <-elected)
	must("an observer sees the second leader", string((<-seen).Kvs[0].Value) == "second")
	leader, err := second.Leader(ctx)
	check("leader", err)
	must("Leader returns the second leader", string(leader.Kvs[0].Value) == "second")
	check("end of a session", one.Close())
	check("end of a session", two.Close())
}

// services checks that clients of the v3lock and v3election services wait in
// the same queue as clients of the concurrency package.
func services(ctx context.Context, c *clientv3.Client) {
	one, two := session(c), session(c)
	locks := v3lockpb.NewLockClient(c.ActiveConnection())
	mutex := concurrency.NewMutex(one, "go/service")
	check("lock", mutex.Lock(ctx))
	locked := make(chan *v3lockpb.LockResponse)
	go func() {
		answer, err := locks.Lock(ctx, &v3lockpb.LockRequest{
			Name: []byte("go/service"), Lease: int64(two.Lease())})
		check("lock by the service", err)
		locked <- answer
	}()
	select {
	case <-locked:
		must("the service waits for a mutex", false)
	case <-time.After(200 * time.Millisecond):
	}
	check("unlock", mutex.Unlock(ctx))
	held := <-locked
	short, stop := context.WithTimeout(ctx, 200*time.Millisecond)
	must("a mutex waits for the service", mutex.Lock(short) == context.DeadlineExceeded)
	stop()
	_, err := locks.Unlock(ctx, &v3lockpb.UnlockRequest{Key: held.Key})
	check("unlock by the service", err)
	check("lock", mutex.Lock(ctx))

	elections := v3electionpb.NewElectionClient(c.ActiveConnection())
	elected, err := elections.Campaign(ctx, &v3electionpb.CampaignRequest{
		Name: []byte("go/services"), Lease: int64(two.Lease()), Value: []byte("two")})
	check("campaign by the service", err)
	election := concurrency.NewElection(one, "go/services")
	leader, err := election.Leader(ctx)
	check("leader", err)
	must("Leader returns the service's leader", string(leader.Kvs[0].Value) == "two")
	short, stop = context.WithTimeout(ctx, 200*time.Millisecond)
	must("an election waits for the service",
		election.Campaign(short, "one") == context.DeadlineExceeded)
	stop()
	resumed := concurrency.ResumeElection(two, "go/services",
		string(elected.Leader.Key), elected.Leader.Rev)
	check("resign a leadership won through the service", resumed.Resign(ctx))
	check("campaign", election.Campaign(ctx, "one"))
	check("end of a session", one.Close())
	check("end of a session", two.Close())
}

// progress requests progress notifications without reading, while more events
// occur than the server buffers.  No notification may overtake its events.
func progress(ctx context.Context, c *clientv3.Client) {
	const puts = 30
	watch, err := pb.NewWatchClient(c.ActiveConnection()).Watch(ctx)
	check("watch", err)
	check("create", watch.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte("go/large")}}}))
	created, err := watch.Recv()
	check("created", err)
	must("the watch is created", created.Created)
	var last int64
	for i := 0; i < puts; i++ {
		put, err := c.Put(ctx, "go/large", strings.Repeat("x", 400000))
		check("put of a large value", err)
		last = put.Header.Revision
		check("progress request", watch.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{
			ProgressRequest: &pb.WatchProgressRequest{}}}))
	}
	var told int64
	for events := 0; told < last || events < puts; {
		r, err := watch.Recv()
		check("events", err)
		for _, e := range r.Events {
			must("progress does not overtake events", e.Kv.ModRevision > told)
			events++
			must("no event is delivered twice", e.Kv.Version == int64(events))
		}
		if len(r.Events) == 0 {
			must("progress is for all watches", r.WatchId == -1)
			told = r.Header.Revision
		}
	}
}

func leaderless(ctx context.Context, c *clientv3.Client) {
	for r := range c.Watch(clientv3.WithRequireLeader(ctx), "go/a") {
		must("a watch that requires a leader gets ErrNoLeader", r.Err() == rpctypes.ErrNoLeader)
		return
	}
	must("a watch that requires a leader gets a response", false)
}

// rolling checks that no call fails and no put is applied twice while the
// servers restart.
func rolling(ctx context.Context, c *clientv3.Client) {
	session, err := concurrency.NewSession(c, concurrency.WithTTL(10))
	check("session", err)
	defer session.Close()
	held := concurrency.NewMutex(session, "rolling-lock")
	check("lock", held.Lock(ctx))
	other, err := concurrency.NewSession(c, concurrency.WithTTL(10))
	check("session", err)
	defer other.Close()
	locked := make(chan error)
	go func() {
		// Wait for a connection, as the calls of clientv3 do.
		_, err := v3lockpb.NewLockClient(c.ActiveConnection()).Lock(ctx,
			&v3lockpb.LockRequest{Name: []byte("rolling-lock"), Lease: int64(other.Lease())},
			grpc.WaitForReady(true))
		locked <- err
	}()
	events := c.Watch(ctx, "rolling", clientv3.WithRev(held.Header().Revision))
	var puts, ended int64
	var writers sync.WaitGroup
	for i := 0; i < 8; i++ {
		writers.Add(1)
		go func() {
			defer writers.Done()
			for atomic.LoadInt64(&ended) == 0 {
				_, err := c.Put(ctx, "rolling", "x")
				check("put", err)
				atomic.AddInt64(&puts, 1)
			}
		}()
	}
	fmt.Println("writing")
	io.Copy(io.Discard, os.Stdin)
	atomic.StoreInt64(&ended, 1)
	writers.Wait()
	get, err := c.Get(ctx, "rolling")
	check("get", err)
	must("each put is applied once", get.Kvs[0].Version == puts)
	for seen := int64(0); seen < puts; {
		r, ok := <-events
		must("the watch stays open", ok && r.Err() == nil)
		for _, e := range r.Events {
			seen++
			must("the watch reports each put once", e.Kv.Version == seen)
		}
	}
	ttl, err := c.TimeToLive(ctx, session.Lease())
	check("time to live", err)
	must("the lease is alive", ttl.TTL > 0)
	check("unlock", held.Unlock(ctx))
	check("wait for the lock", <-locked)
	fmt.Println(puts, "puts")
}

// blocked checks that a write, a read, a watch and the renewals of a lease
// outlast a block, during which the gateway ends several connections.
func blocked(ctx context.Context, c *clientv3.Client) {
	raftctl := func(words ...string) {
		check("raftctl", exec.Command("raftctl", append(words, "-t", "30s")...).Run())
	}
	lease, err := c.Grant(ctx, 60)
	check("grant", err)
	renewals, err := c.KeepAlive(ctx, lease.ID)
	check("keep-alive", err)
	<-renewals
	events := c.Watch(ctx, "blocked/", clientv3.WithPrefix(), clientv3.WithRev(lease.Revision+1),
		clientv3.WithCreatedNotify())
	<-events
	raftctl("block", "127.0.0.1", "10m")
	// A write that is open when the block begins would have an unknown outcome.
	for err = nil; err == nil; {
		short, cancel := context.WithTimeout(ctx, time.Second)
		_, err = c.Get(short, "blocked/")
		cancel()
	}
	raftctl("put", "blocked/missed", "x")
	results := make(chan error, 2)
	go func() { _, err := c.Put(ctx, "blocked/put", "x"); results <- err }()
	go func() { _, err := c.Get(ctx, "blocked/missed"); results <- err }()
	time.Sleep(7 * time.Second)
	must("the calls wait during the block", len(results) == 0)
	raftctl("block", "--lift", "127.0.0.1")
	check("a call after the block", <-results)
	check("a call after the block", <-results)
	for seen := 0; seen < 2; {
		r, ok := <-events
		must("the watch stays open", ok && r.Err() == nil)
		seen += len(r.Events)
	}
	get, err := c.Get(ctx, "blocked/put")
	check("get", err)
	must("the put is applied once", get.Kvs[0].Version == 1)
	must("the renewals continue", <-renewals != nil)
}

// Write 400 MB at once.  The client interleaves the requests, so the gateway
// cannot keep them all until the first one is complete.
func largePuts(ctx context.Context, c *clientv3.Client) {
	const count = 400
	value := strings.Repeat("v", 1000000)
	results := make(chan error)
	for i := 0; i < count; i++ {
		go func() {
			_, err := c.Put(ctx, "go/large", value)
			results <- err
		}()
	}
	for i := 0; i < count; i++ {
		check("large put", <-results)
	}
}

func main() {
	if len(os.Args) != 2 && len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: etcd HOST:PORT [leaderless | rolling | blocked | large]")
		os.Exit(64)
	}
	c, err := clientv3.New(clientv3.Config{
		Endpoints: strings.Split(os.Args[1], ","), DialTimeout: 30 * time.Second})
	check("connect", err)
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	if len(os.Args) == 3 {
		if os.Args[2] == "rolling" {
			rolling(ctx, c)
		} else if os.Args[2] == "blocked" {
			blocked(ctx, c)
		} else if os.Args[2] == "large" {
			largePuts(ctx, c)
			largePuts(context.Background(), c)
		} else {
			leaderless(ctx, c)
		}
		fmt.Println("all of it")
		return
	}
	_, err = c.Delete(ctx, "go/", clientv3.WithPrefix())
	check("delete", err)
	keys(ctx, c)
	transactions(ctx, c)
	snapshots(ctx, c)
	leases(ctx, c)
	mutex(ctx, c)
	election(ctx, c)
	services(ctx, c)
	progress(ctx, c)
	check("close", c.Close())
	fmt.Println("all of it")
}
