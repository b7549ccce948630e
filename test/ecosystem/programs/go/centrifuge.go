package main

import (
	"context"
	"encoding/json"
	"log"
	"sync"
	"time"

	"github.com/centrifugal/centrifuge"
)

// tryCentrifuge runs two servers for each node. All of them publish to one channel with a history, and each has a user whose
// subscription is positioned. A server drops such a user when an offset arrives out of order.
func tryCentrifuge() {
	time.AfterFunc(time.Minute, func() { log.Fatal("the users have not received all events") })
	sentinels := sentinelsOfHosts(addresses("SENTINELS"))
	hosts := make([]*centrifuge.Node, 2*len(sentinels))
	for at := range hosts {
		hosts[at] = startHost(sentinels[at%len(sentinels)])
	}
	// The keys of the first channel share a shard, and those of the second do not.
	chat(hosts, "{room}", 100)
	chat(hosts, "room", 10)
}

func chat(hosts []*centrifuge.Node, channel string, eventsPerHost int) {
	var pending sync.WaitGroup
	for _, host := range hosts {
		pending.Add(len(hosts) * eventsPerHost)
		ctx := centrifuge.SetCredentials(context.Background(), &centrifuge.Credentials{UserID: "user"})
		client, _, err := centrifuge.NewClient(ctx, host, &user{onEvent: pending.Done})
		check(err)
		check(client.ConnectNoErrorToDisconnect(centrifuge.ConnectRequest{}))
		check(client.Subscribe(channel, centrifuge.WithPositioning(true), centrifuge.WithRecovery(true)))
	}
	for _, host := range hosts {
		pending.Go(func() {
			for range eventsPerHost {
				must(host.Publish(channel, []byte("{}"), centrifuge.WithHistory(100, time.Minute)))
			}
		})
	}
	pending.Wait()
}

func startHost(sentinel string) *centrifuge.Node {
	node := must(centrifuge.New(centrifuge.Config{}))
	shard := must(centrifuge.NewRedisShard(node, centrifuge.RedisShardConfig{
		SentinelAddresses:  []string{sentinel},
		SentinelMasterName: "mymaster",
	}))
	node.SetBroker(must(centrifuge.NewRedisBroker(node, centrifuge.RedisBrokerConfig{Shards: []*centrifuge.RedisShard{shard}})))
	check(node.Run())
	return node
}

// user is a one-way transport that checks what a browser would receive.
type user struct {
	offset  uint64
	onEvent func()
}

func (u *user) Write(data []byte) error {
	var push struct {
		Pub         *struct{ Offset uint64 }
		Unsubscribe any
	}
	check(json.Unmarshal(data, &push))
	if push.Unsubscribe != nil || (push.Pub != nil && push.Pub.Offset != u.offset+1) {
		log.Fatalf("a user at offset %d received %s", u.offset, data)
	}
	if push.Pub != nil {
		u.offset++
		u.onEvent()
	}
	return nil
}

func (u *user) WriteMany(all ...[]byte) error {
	for _, data := range all {
		check(u.Write(data))
	}
	return nil
}

func (u *user) Close(reason centrifuge.Disconnect) error {
	log.Fatalf("a user was dropped: %v", reason)
	return nil
}

func (*user) Name() string                                { return "test" }
func (*user) AcceptProtocol() string                      { return "" }
func (*user) Protocol() centrifuge.ProtocolType           { return centrifuge.ProtocolTypeJSON }
func (*user) ProtocolVersion() centrifuge.ProtocolVersion { return centrifuge.ProtocolVersion2 }
func (*user) Unidirectional() bool                        { return true }
func (*user) Emulation() bool                             { return false }
func (*user) DisabledPushFlags() uint64                   { return 0 }
func (*user) PingPongConfig() centrifuge.PingPongConfig   { return centrifuge.PingPongConfig{} }
