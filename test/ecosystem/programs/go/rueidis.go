package main

import (
	"context"
	"fmt"
	"log"
	"slices"
	"time"

	"github.com/redis/rueidis"
)

// tryRueidis uses the default options, with which the client changes to cluster mode if the server answers CLUSTER.
func tryRueidis() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var clients []rueidis.Client
	for _, address := range addresses("REDIS_URLS") {
		client := must(rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{address}}))
		defer client.Close()
		clients = append(clients, client)
	}
	writer := clients[0]
	var keys []string
	var writes rueidis.Commands
	for number := range 900 {
		key := fmt.Sprintf("rueidis:%03d", number)
		keys = append(keys, key)
		writes = append(writes, writer.B().Set().Key(key).Value(key).Build())
	}
	for _, result := range writer.DoMulti(ctx, writes...) {
		check(result.Error())
	}
	for _, client := range clients {
		if found := scan(ctx, client); !slices.Equal(found, keys) {
			log.Fatalf("SCAN returned %d of %d keys", len(found), len(keys))
		}
		if values := must(client.Do(ctx, client.B().Mget().Key(keys...).Build()).AsStrSlice()); !slices.Equal(values, keys) {
			log.Fatalf("MGET returned %v", values)
		}
	}
	for at, client := range clients {
		cached := func() rueidis.RedisResult {
			check(ctx.Err())
			return client.DoCache(ctx, client.B().Get().Key(keys[at]).Cache(), time.Hour)
		}
		for !cached().IsCacheHit() {
			time.Sleep(5 * time.Millisecond)
		}
		check(writer.Do(ctx, writer.B().Set().Key(keys[at]).Value("changed").Build()).Error())
		for must(cached().ToString()) != "changed" {
			time.Sleep(5 * time.Millisecond)
		}
	}
}

// scan returns the sorted keys of a complete SCAN loop.
func scan(ctx context.Context, client rueidis.Client) []string {
	var keys []string
	for cursor := uint64(0); ; {
		page := must(client.Do(ctx, client.B().Scan().Cursor(cursor).Match("rueidis:*").Count(100).Build()).AsScanEntry())
		keys = append(keys, page.Elements...)
		if cursor = page.Cursor; cursor == 0 {
			slices.Sort(keys)
			return slices.Compact(keys)
		}
	}
}
