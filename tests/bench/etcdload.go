// etcdload.go - etcd for load.go.  Needs the package golang-etcd-server-dev.
//
// With -op watch, each client watches one key, and 16 other clients put the
// keys.  An operation is one event.  Its latency is the time from the start of
// the put until the client receives the event.  Each client must receive every
// event once and in order.
//
// With -op renew, each client renews its own lease.  The clients of one
// connection share one stream, as in clientv3.  With -op renew1, all clients
// share one connection.
package main

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
)

type etcd struct {
	client *clientv3.Client
}

func init() {
	stores["etcd"] = func(endpoints []string, first int) (store, error) {
		client, err := clientv3.New(clientv3.Config{
			Endpoints:   []string{endpoints[first%len(endpoints)]},
			DialTimeout: 5 * time.Second,
			TLS:         clientTLS,
		})
		return etcd{client}, err
	}
	// The library spreads the calls over all servers, and leaves a silent one
	// as soon as gRPC allows.
	stores["etcd-balanced"] = func(endpoints []string, _ int) (store, error) {
		client, err := clientv3.New(clientv3.Config{
			Endpoints:            endpoints,
			DialTimeout:          5 * time.Second,
			DialKeepAliveTime:    10 * time.Second,
			DialKeepAliveTimeout: time.Second,
			TLS:                  clientTLS,
		})
		return etcd{client}, err
	}
	shared["etcd"] = true
	etcdOps["watch"] = watchAll
	etcdOps["renew"] = renewAll
	etcdOps["renew1"] = renewAll
}

func limited() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), 10*time.Second)
}

func (e etcd) put(key, value string) error {
	ctx, cancel := limited()
	defer cancel()
	_, err := e.client.Put(ctx, key, value)
	return err
}

func (e etcd) get(key string) error {
	ctx, cancel := limited()
	defer cancel()
	_, err := e.client.Get(ctx, key)
	return err
}

func (e etcd) sget(key string) error {
	ctx, cancel := limited()
	defer cancel()
	_, err := e.client.Get(ctx, key, clientv3.WithSerializable())
	return err
}

// watch receives the events of one key until the last one has arrived.
func (c *config) watch(client *clientv3.Client, key int, ready *sync.WaitGroup,
	last []int64, t *tally) {
	var seen int64
	for r := range client.Watch(context.Background(), keyOf(key),
		clientv3.WithCreatedNotify()) {
		if r.Created {
			ready.Done()
		}
		for _, e := range r.Events {
			var number, began int64
			fmt.Sscan(string(e.Kv.Value), &number, &began)
			if number != seen+1 {
				t.errors++
			}
			seen = number
			start := time.Unix(0, began)
			if start.After(c.from) && start.Before(c.to) {
				t.ms = append(t.ms, float64(time.Since(start).Nanoseconds())/1e6)
			}
		}
		if seen > 0 && seen == -atomic.LoadInt64(&last[key]) {
			return
		}
	}
	t.errors++
}

// putWatched puts every step-th key until the end of the measurement.  The
// number of the last put of each key is stored as a negative number in last.
func (c *config) putWatched(client *clientv3.Client, first, step int, last []int64) {
	put := func(key int) {
		last[key]++
		value := fmt.Sprint(last[key], " ", time.Now().UnixNano(), " ", c.value)
		for {
			ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
			_, err := client.Put(ctx, keyOf(key), value)
			cancel()
			if err == nil {
				return
			}
		}
	}
	for key := first; time.Now().Before(c.to); key += step {
		if key >= c.keys {
			key = first
		}
		put(key)
	}
	for key := first; key < c.keys; key += step {
		atomic.StoreInt64(&last[key], -last[key]-1)
		value := fmt.Sprint(-last[key], " 0")
		for {
			_, err := client.Put(context.Background(), keyOf(key), value)
			if err == nil {
				break
			}
		}
	}
}

func watchAll(c *config, pool []store, tallies []tally, length time.Duration) {
	const putters = 16
	last := make([]int64, c.keys)
	var ready, wg sync.WaitGroup
	ready.Add(len(tallies))
	wg.Add(len(tallies))
	for i := range tallies {
		go func(i int) {
			defer wg.Done()
			c.watch(pool[i%len(pool)].(etcd).client, i%c.keys, &ready, last, &tallies[i])
		}(i)
	}
	ready.Wait()
	c.from = time.Now()
	c.to = c.from.Add(length)
	for i := 0; i < putters && i < c.keys; i++ {
		wg.Add(1)
		go func(i int) {
			defer wg.Done()
			c.putWatched(pool[i%len(pool)].(etcd).client, i, putters, last)
		}(i)
	}
	wg.Wait()
}

// renew renews the leases in one stream until the end of the measurement.  Each
// lease has one open renewal at a time.
func (c *config) renew(client *clientv3.Client, leases []int64, t *tally) {
	type renewal struct {
		lease int64
		start time.Time
	}
	ctx, cancel := context.WithDeadline(context.Background(), c.to.Add(10*time.Second))
	defer cancel()
	stream, err := pb.NewLeaseClient(client.ActiveConnection()).LeaseKeepAlive(ctx)
	if err != nil {
		fail(err)
	}
	due := make(chan int64, len(leases))
	open := make(chan renewal, len(leases))
	defer close(due)
	for _, lease := range leases {
		due <- lease
	}
	go func() {
		for lease := range due {
			open <- renewal{lease, time.Now()}
			stream.Send(&pb.LeaseKeepAliveRequest{ID: lease}) // Recv reports errors
		}
	}()
	for {
		r, err := stream.Recv()
		if err != nil {
			t.errors++
			return
		}
		sent, end := <-open, time.Now()
		if end.After(c.to) {
			return
		}
		if r.ID != sent.lease || r.TTL <= 0 {
			t.errors++
		} else if end.After(c.from) {
			t.ms = append(t.ms, float64(end.Sub(sent.start).Nanoseconds())/1e6)
		}
		due <- sent.lease
	}
}

func renewAll(c *config, pool []store, tallies []tally, length time.Duration) {
	leases := make([]int64, len(tallies))
	var wg sync.WaitGroup
	wg.Add(len(leases))
	grants := make(chan struct{}, 200) // limits the open grants
	for i := range leases {
		grants <- struct{}{}
		go func(i int) {
			defer wg.Done()
			defer func() { <-grants }()
			ctx, cancel := limited()
			defer cancel()
			r, err := pool[i%len(pool)].(etcd).client.Grant(ctx, 600)
			if err != nil {
				fail(err)
			}
			leases[i] = int64(r.ID)
		}(i)
	}
	wg.Wait()
	c.from = time.Now().Add(time.Second)
	c.to = c.from.Add(length)
	wg.Add(len(pool))
	for i := range pool {
		go func(i int) {
			defer wg.Done()
			own := leases[i*len(leases)/len(pool) : (i+1)*len(leases)/len(pool)]
			c.renew(pool[i].(etcd).client, own, &tallies[i])
		}(i)
	}
	wg.Wait()
}
