// go-redis. See ../../sentinel.ts.
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/redis/go-redis/v9"
)

func main() {
	ctx := context.Background()
	client := redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName:    "mymaster",
		SentinelAddrs: []string{"127.0.0.1:" + os.Args[1]},
	})
	for number := 1; ; number++ {
		if err := client.SAdd(ctx, "go-redis", number).Err(); err != nil {
			fmt.Println("failed", err)
		} else {
			fmt.Println("sent", number, client.InfoMap(ctx, "server").Item("Server", "tcp_port"))
			fmt.Println("done", number)
		}
		time.Sleep(50 * time.Millisecond)
	}
}
