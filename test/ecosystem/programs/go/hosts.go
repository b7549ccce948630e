package main

import (
	"context"
	"io"
	"log"
	"net"
	"time"

	"github.com/redis/rueidis"
)

// sentinelsOfHosts returns one Sentinel address for each node, through which a client is sent to that node. A sentinel chooses the
// primary by the client's IP address, so each of them is a relay that connects from another loopback address.
func sentinelsOfHosts(sentinels []string) []string {
	var relays []string
	isNamed := map[string]bool{}
	for host := 2; len(relays) < len(sentinels); host++ {
		if host == 255 {
			log.Fatalf("the sentinels name only %d primaries", len(relays))
		}
		address := relay(net.IPv4(127, 0, 0, byte(host)), sentinels[host%len(sentinels)])
		if port := primaryPort(address); !isNamed[port] {
			isNamed[port] = true
			relays = append(relays, address)
		} else {
			// The sentinels may not know all nodes yet.
			time.Sleep(50 * time.Millisecond)
		}
	}
	return relays
}

func primaryPort(sentinel string) string {
	client := must(rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{sentinel}, ForceSingleClient: true, DisableCache: true}))
	defer client.Close()
	command := client.B().SentinelGetMasterAddrByName().Master("mymaster").Build()
	return must(client.Do(context.Background(), command).AsStrSlice())[1]
}

func relay(from net.IP, to string) string {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: from}}
	forward := func(source, destination net.Conn) {
		defer destination.Close()
		// Either side learns of an error by its closed connection.
		_, _ = io.Copy(destination, source)
	}
	go func() {
		for {
			client := must(listener.Accept())
			server := must(dialer.Dial("tcp", to))
			go forward(client, server)
			go forward(server, client)
		}
	}()
	return listener.Addr().String()
}
